'use strict';
// Shows the block devices of all ordinary volumes, and the hosts that use them.

function deviceRow(volume, each) {
  const users = [...each.users, ...(each.moreUsers ? [`${each.moreUsers} more`] : [])];
  return [volume, each.name, each.shared ? 'shared' : 'single', bytes(each.sizeBytes),
    each.usedBytes === null ? '-' : bytes(each.usedBytes), users.join(', ') || '-'];
}

async function show() {
  const volumes = await load('devices');
  const rows = volumes.flatMap(({ volume, details }) => details.devices
    .sort((one, other) => one.name.localeCompare(other.name)).map((each) => deviceRow(volume, each)));
  fill($('devices'), rows);
  note('none', rows.length ? '' : 'No ordinary volume has a device. This command makes one: keelfs block create NAME --size 10G');
  const cut = volumes.filter((each) => each.details.more).map((each) => each.volume);
  note('more', cut.length ? `The list has only the first devices of ${cut.join(', ')}. This command shows all: keelfs block list` : '');
  note('private', encrypted(volumes, 'device names', 'keelfs block list'));
}

show().catch(() => { $('outcome').hidden = false; });

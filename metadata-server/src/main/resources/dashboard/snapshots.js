'use strict';
// Shows the volumes that have snapshots or a schedule, and the snapshots of one of them, the newest first.

function volumeRow(each) {
  const link = element('a', { href: `snapshots.html?${new URLSearchParams({ volume: each.volume })}`, textContent: each.volume });
  const attempt = each.failure ? element('span', { className: 'bad', textContent: each.failure }) : each.keep && 'no failure';
  return [link, each.snapshots, time(each.newestMs), each.keep || 'none', attempt];
}

const snapshotRow = (each) => [each.name, time(each.created), each.scheduled ? 'schedule' : 'command',
  bytes(each.heldBytes), each.deleting ? 'deleting' : 'ready'];

async function show() {
  const volumes = await load('snapshots');
  fill($('volumes'), volumes.map(volumeRow));
  $('none').hidden = volumes.length > 0;
  const wanted = new URLSearchParams(location.search).get('volume');
  const chosen = volumes.find((each) => each.volume === wanted) ?? volumes[0];
  if (chosen) {
    $('snapshots-title').textContent = `Snapshots of ${chosen.volume}`;
    $('chosen').hidden = false;
    fill($('snapshots'), (await load(`snapshots?${encodeURIComponent(chosen.volume)}`)).reverse().map(snapshotRow));
  }
}

show().catch(() => { $('outcome').hidden = false; });

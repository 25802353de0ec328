'use strict';
// Shows the volumes, the quotas, the fullest first, and the largest directories and users.

const count = (value) => value.toLocaleString('en');
const of = (format, used, limit) => format(used) + (limit === null ? '' : ` of ${format(limit)}`);
const fraction = (each) => Math.max(each.usedBytes / (each.limitBytes ?? Infinity), each.usedFiles / (each.limitFiles ?? Infinity));

function quotaRow(each) {
  const meter = Object.assign(document.createElement('meter'), { low: 0.8, high: 0.9, optimum: 0, value: fraction(each) });
  return [each.volume || '(new private)', each.kind, each.name,
    of(bytes, each.usedBytes, each.limitBytes), of(count, each.usedFiles, each.limitFiles), meter];
}

const volumeRow = (each) => [each.name, each.owner ? `private, owner ${each.owner}` : 'ordinary',
  each.replicas, bytes(each.chunkBytes), each.removing ? 'being removed' : 'active'];

async function show() {
  const { volumes, quotas, largest } = await (await fetchOwn('usage')).json();
  const ofKind = (kind) => largest.filter((each) => each.kind === kind)
    .map((each) => [each.volume, each.name, bytes(each.usedBytes), count(each.usedFiles)]);
  fill($('volumes'), volumes.map(volumeRow));
  fill($('quotas'), quotas.sort((one, other) => fraction(other) - fraction(one)).map(quotaRow));
  fill($('directories'), ofKind('directory'));
  fill($('users'), ofKind('user'));
  for (const table of document.querySelectorAll('table:not(:has(td))')) {
    table.after(element('p', { className: 'note', textContent: 'None yet.' }));
  }
}

show().catch(() => { $('outcome').hidden = false; });

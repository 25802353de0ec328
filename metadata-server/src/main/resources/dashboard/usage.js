'use strict';
// Shows the quotas, the fullest first, and the largest directories and users.

const $ = (id) => document.getElementById(id);
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

function bytes(value) {
  const unit = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${(value / 1024 ** unit).toFixed(unit ? 1 : 0)} ${UNITS[unit]}`;
}

const count = (value) => value.toLocaleString('en');
const of = (format, used, limit) => format(used) + (limit === null ? '' : ` of ${format(limit)}`);
const fraction = (each) => Math.max(each.usedBytes / (each.limitBytes ?? Infinity), each.usedFiles / (each.limitFiles ?? Infinity));

/** Fills a table. Texts stay texts, whatever they contain. */
function fill(table, rows) {
  const labels = [...table.querySelectorAll('th')].map((th) => th.textContent);
  for (const cells of rows) {
    const row = table.tBodies[0].insertRow();
    cells.forEach((content, i) => {
      const cell = row.insertCell();
      cell.appendChild(document.createElement('span')).append(content);
      cell.dataset.label = labels[i];
    });
  }
}

function quotaRow(each) {
  const meter = Object.assign(document.createElement('meter'), { low: 0.8, high: 0.9, optimum: 0, value: fraction(each) });
  return [each.volume || '(new private)', each.kind, each.name,
    of(bytes, each.usedBytes, each.limitBytes), of(count, each.usedFiles, each.limitFiles), meter];
}

async function show() {
  const { quotas, largest } = await (await fetch('usage')).json();
  const ofKind = (kind) => largest.filter((each) => each.kind === kind)
    .map((each) => [each.volume, each.name, bytes(each.usedBytes), count(each.usedFiles)]);
  fill($('quotas'), quotas.sort((one, other) => fraction(other) - fraction(one)).map(quotaRow));
  fill($('directories'), ofKind('directory'));
  fill($('users'), ofKind('user'));
}

show().catch(() => { $('outcome').hidden = false; });

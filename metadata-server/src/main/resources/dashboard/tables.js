'use strict';
// Fills the tables of the pages Usage and Snapshots.

const $ = (id) => document.getElementById(id);
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

function bytes(value) {
  const unit = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${(value / 1024 ** unit).toFixed(unit ? 1 : 0)} ${UNITS[unit]}`;
}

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

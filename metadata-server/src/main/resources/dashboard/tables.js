'use strict';
// Fills the tables of the pages that change nothing.

const $ = (id) => document.getElementById(id);
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

const time = (ms) => (ms ? new Date(ms).toLocaleString() : '');
const element = (tag, properties) => Object.assign(document.createElement(tag), properties);

async function load(path) {
  const answer = await fetchOwn(path);
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
}

function bytes(value) {
  if (value < 0) return `-${bytes(-value)}`;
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

/** Shows a sentence in a paragraph, or hides the paragraph if the sentence is empty. */
function note(id, text) {
  Object.assign($(id), { textContent: text, hidden: !text });
}

/** The sentence about the volumes whose names and attributes no server can read. */
function encrypted(volumes, things, command) {
  const names = volumes.filter((each) => each.encrypted).map((each) => each.volume);
  return names.length ? `The ${things} of private volumes are encrypted (${names.join(', ')}). Their members run: ${command}` : '';
}

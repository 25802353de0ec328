'use strict';
// Shows the entries of the audit log, the newest first.

const $ = (id) => document.getElementById(id);
const LABELS = [...$('entries').querySelectorAll('th')].map((th) => th.textContent);

/** The present search, with its cursor. */
let search;

/** Makes the row of an entry. Texts stay texts, whatever they contain. */
function row(entry) {
  const what = [entry.path, entry.target && `-> ${entry.target}`, entry.detail, entry.count > 1 && `(${entry.count} times)`];
  const cells = [entry.time, entry.who, entry.uid ?? '-', entry.source, entry.action, entry.result, what.filter(Boolean).join(' ')];
  const line = document.createElement('tr');
  cells.forEach((text, i) => {
    const cell = line.insertCell();
    cell.dataset.label = LABELS[i];
    cell.textContent = text;
  });
  line.className = entry.result === 'ok' ? '' : 'bad';
  return line;
}

async function load() {
  const asked = search;
  const body = $('entries').tBodies[0];
  $('older').hidden = true;
  $('found').textContent = 'Searching';
  try {
    const answer = await fetchOwn(`audit?${asked}`);
    if (!answer.ok) throw new Error(await answer.text());
    const page = await answer.json();
    if (asked !== search) return; // A newer search has begun.
    body.append(...page.entries.map(row));
    search.set('cursor', page.cursor);
    $('older').hidden = page.end;
    $('found').textContent = `${body.rows.length} ${body.rows.length === 1 ? 'entry' : 'entries'}${page.end ? '' : ' so far'}`;
  } catch (error) {
    if (asked === search) $('found').textContent = error.message;
  }
}

function begin() {
  search = new URLSearchParams(new FormData($('search')));
  $('entries').tBodies[0].replaceChildren();
  load();
}

$('search').addEventListener('submit', (event) => {
  event.preventDefault();
  begin();
});
$('older').addEventListener('click', load);
begin();

'use strict';
// Shows the space that packs save, the rules of all ordinary volumes, and the last runs of the packer.

const count = (value) => value.toLocaleString('en');

/** A time in the largest unit that divides it, as the command line takes it. */
function duration(ms) {
  const [size, unit] = [[86400000, 'd'], [3600000, 'h'], [60000, 'm'], [1000, 's']].find(([each]) => ms % each === 0) ?? [1, 'ms'];
  return ms === 0 ? 'at once' : `${ms / size}${unit}`;
}

function showTotals(packs) {
  const parity = packs.savedBytes - packs.dedupSavedBytes - packs.lz4SavedBytes;
  const figures = { data: packs.dataBytes, stored: packs.storedBytes, dedup: packs.dedupSavedBytes, lz4: packs.lz4SavedBytes, parity };
  for (const [id, value] of Object.entries(figures)) $(id).textContent = bytes(value);
  $('data-note').textContent = `${bytes(packs.storedBytes + packs.savedBytes)} as replicas`;
  const faults = ['degraded', 'unreadable', 'crowded'].filter((kind) => packs[kind]).map((kind) => `${count(packs[kind])} ${kind}`);
  $('stored-note').textContent = [`in ${count(packs.packs)} ${packs.packs === 1 ? 'pack' : 'packs'}`, ...faults].join(', ');
  $('stored-note').className = faults.length ? 'bad' : 'note';
}

/** Returns null if the text is no list of rules: a client may store any text. */
function ruleRows(volume, text) {
  try {
    return JSON.parse(text || '[]').map((rule) => [volume, rule.directory.toString(), duration(rule.afterMs), rule.parity.toString(),
      rule.lz4 ? 'yes' : 'no', rule.dedup.join(' ') || '-', bytes(rule.minSizeBytes)]);
  } catch {
    return null;
  }
}

function showRules(volumes) {
  const parsed = volumes.map(({ volume, details }) => ({ volume, rows: ruleRows(volume, details.rules) }));
  const rows = parsed.flatMap((each) => each.rows ?? []);
  const damaged = parsed.filter((each) => each.rows === null).map((each) => each.volume);
  fill($('rules'), rows);
  note('none', rows.length ? '' : 'No ordinary volume has a rule. This command makes one: keelfs pack rule DIR --parity xor');
  note('damaged', damaged.length ? `The rules of ${damaged.join(', ')} are damaged. This command says more: keelfs pack rule list` : '');
  note('private', encrypted(volumes, 'rules', 'keelfs pack rule list'));
}

function runRow(run) {
  const marked = (text, bad) => element('span', { textContent: text, className: bad ? 'bad' : '' });
  return [run.volume, run.holder, marked(run.state, run.state === 'interrupted'), time(run.reportedMs),
    count(run.chunks), bytes(run.dataBytes), bytes(run.storedBytes), marked(count(run.failedFiles), run.failedFiles)];
}

async function show() {
  const { totals, volumes } = await load('packs');
  showTotals(totals);
  showRules(volumes);
  const runs = volumes.flatMap(({ volume, details }) => details.runs.map((run) => ({ volume, ...run })));
  fill($('runs'), runs.sort((one, other) => other.reportedMs - one.reportedMs).map(runRow));
}

show().catch(() => { $('outcome').hidden = false; });

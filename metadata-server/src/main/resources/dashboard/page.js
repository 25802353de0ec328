'use strict';
// Fills the page with what the metadata server sends after each look at the cluster.

const KINDS = ['read', 'write', 'fsync', 'metadata'];
const COLORS = { read: '#2b8cbe', write: '#d95f0e', fsync: '#8856a7', metadata: '#31a354' };
const SAMPLES_MAX = 720; // an hour
const ROWS_MAX = 12;
const $ = (id) => document.getElementById(id);

// ---- numbers as people read them ----

function bytes(value) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${value < 10 && unit > 0 ? value.toFixed(1) : Math.round(value)} ${units[unit]}`;
}

function milliseconds(value) {
  return value === 0 ? '-' : `${value < 10 ? value.toFixed(1) : Math.round(value)} ms`;
}

function count(value) {
  return value < 10 && value > 0 ? value.toFixed(1) : Math.round(value).toLocaleString('en');
}

function plural(value, noun) {
  return `${value.toLocaleString('en')} ${noun}${value === 1 ? '' : 's'}`;
}

function moment(ms) {
  return ms ? new Date(ms).toLocaleString() : '-';
}

function days(value) {
  if (value < 2) return plural(Math.max(1, Math.round(value * 24)), 'hour');
  return value < 730 ? `${Math.round(value)} days` : 'more than 2 years';
}

// ---- building ----

/** Makes an element. Texts stay texts, whatever they contain. */
function make(tag, attributes, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/** A text with a smaller line below it, unless that line is empty. */
function noted(text, note) {
  return note ? make('span', {}, text, make('small', {}, note)) : text;
}

/** Fills a table. A row is a list of texts, elements, or [text, class]. */
function fill(table, rows) {
  const labels = [...table.querySelectorAll('th')].map((th) => th.textContent);
  const focused = document.activeElement?.id;
  table.tBodies[0].replaceChildren(...rows.map((cells) => make('tr', {}, ...cells.map((cell, i) => {
    const [content, style] = Array.isArray(cell) ? cell : [cell, ''];
    return make('td', { 'data-label': labels[i], class: style }, make('span', {}, content));
  }))));
  if (focused) $(focused)?.focus(); // The buttons of the table are new.
}

/** Fills a table with its first rows. A line below sums up the others, and has a button for them. */
function fillFirst(id, rows, summary) {
  const more = $(`${id}-more`);
  const button = more.querySelector('button');
  const all = button.ariaExpanded === 'true';
  more.hidden = rows.length <= ROWS_MAX;
  more.firstElementChild.textContent = summary;
  button.textContent = all ? 'Show fewer' : `Show ${rows.length - ROWS_MAX} more`;
  button.onclick = () => {
    button.ariaExpanded = String(!all);
    fillFirst(id, rows, summary);
  };
  fill($(id), all ? rows : rows.slice(0, ROWS_MAX));
}

// ---- parts of the page ----

function showHealth(view) {
  const cluster = view.cluster;
  const health = $('health');
  health.textContent = cluster.summary;
  health.className = cluster.healthy ? 'good' : cluster.replicated ? 'warn' : 'bad';
  document.title = `${cluster.healthy ? '' : '! '}Keelfs`;
  const stopped = cluster.busiestMounts.flatMap((mount) => mount.stoppedJobs.map((job) =>
    `${mount.mount}: job ${job.job}${job.program ? ` (${job.program})` : ''} is stopped, because ${job.reason}`));
  list('attention', [...cluster.attention, ...stopped.slice(0, ROWS_MAX)]);
  list('upgrade', cluster.upgrade.map(each => each.summary));
  const waits = cluster.busiestMounts.flatMap((mount) => mount.waits.map((wait) => `${mount.mount}: ${words(wait)}`));
  list('waiting', waits.length > ROWS_MAX ? [...waits.slice(0, ROWS_MAX), `${waits.length - ROWS_MAX} more: see the mounts below`] : waits);
}

function list(id, texts) {
  $(id).hidden = texts.length === 0;
  $(id).querySelector('ul').replaceChildren(...texts.map((text) => make('li', {}, text)));
}

function words(wait) {
  return `${wait.operation} waits ${Math.round(wait.seconds)} s for ${wait.waitsFor}`;
}

function showFigures(view) {
  const { totalBytes, freeBytes, usedBytes, storedBytes } = view.cluster.space;
  $('space').textContent = `${bytes(freeBytes)} free of ${bytes(totalBytes)}`;
  $('space-used').value = totalBytes ? usedBytes / totalBytes : 0;
  $('stored').textContent = `Keelfs stores ${bytes(storedBytes)}, counting all replicas`;
  $('other').textContent = `Other data and overhead take ${bytes(Math.max(0, usedBytes - storedBytes))}`;
  $('full').textContent = view.daysLeft === null ? 'No forecast: usage is not growing, or the history is too short' : `Full in about ${days(view.daysLeft)}`;
  const { packs, inodes, chunks, leases, deletedChunksWaiting } = view.cluster;
  $('counts').textContent = [plural(inodes, 'inode'), plural(chunks, 'chunk'), plural(leases, 'lease'),
    ...(deletedChunksWaiting ? [`${plural(deletedChunksWaiting, 'deleted chunk')} waiting`] : [])].join(', ');
  $('backups').textContent = view.cluster.backups.summary;
  $('mirrors').hidden = view.cluster.mirrors.length === 0;
  $('mirrors').textContent = view.cluster.mirrors.map((each) => each.summary).join('. ');
  $('packs').hidden = packs.packs === 0;
  $('packs').textContent = `${bytes(Math.max(0, packs.savedBytes))} saved by ${plural(packs.packs, 'pack')}`;
  for (const kind of KINDS) {
    const now = view.operations[kind] ?? { perSecond: 0, bytesPerSecond: 0, p50Ms: 0, p99Ms: 0 };
    const moves = kind === 'read' || kind === 'write';
    $(kind).textContent = moves ? `${bytes(now.bytesPerSecond)}/s` : `${count(now.perSecond)}/s`;
    const latency = now.perSecond ? `p50 ${milliseconds(now.p50Ms)}\np99 ${milliseconds(now.p99Ms)}` : 'idle';
    $(`${kind}-latency`).textContent = moves && now.perSecond ? `${count(now.perSecond)} calls/s\n${latency}` : latency;
  }
}

const STATES = { up: 'good', silent: 'bad', unreachable: 'bad', 'healing-away': 'bad', draining: 'warn', maintenance: 'warn' };

function showClasses(classes) {
  $('classes').hidden = !classes.length;
  fill($('classes').querySelector('table'), classes.map(({ name, nodes, hosts, space, misplacedChunks, misplacedBytes }) => [
    name,
    String(nodes),
    String(hosts),
    [bytes(space.freeBytes), space.freeBytes < space.totalBytes / 10 ? 'bad' : ''],
    bytes(space.totalBytes),
    misplacedChunks === null ? 'counting' : [bytes(misplacedBytes), misplacedChunks ? 'warn' : ''],
  ]));
}

function showNodes(cluster) {
  const healing = cluster.healing;
  $('healing').firstElementChild.textContent = healing.paused ? 'Healing is paused.'
    : healing.chunksMoving ? `Healing ${plural(healing.chunksMoving, 'chunk')}, with at most ${bytes(healing.bytesPerSecondMax)}/s for each node. ${bytes(healing.bytesMoved)} are done.`
      : healing.needs ? `Healing waits: ${healing.needs}` : 'Healing is idle.';
  const pause = $('pause');
  pause.textContent = healing.paused ? 'Resume healing' : 'Pause healing';
  pause.onclick = () => act(healing.paused ? 'resume-healing' : 'pause-healing', '', healing.paused
    ? 'Resume healing?' : 'Pause healing? Chunks that lose a replica are not copied until you resume it.');
  const nodes = [...cluster.nodes].sort((a, b) => a.rack.localeCompare(b.rack) || a.id - b.id);
  if (nodes.length > ROWS_MAX) nodes.sort((a, b) => (b.state !== 'up') - (a.state !== 'up') || b.notable - a.notable);
  const up = nodes.filter((node) => node.state === 'up');
  const used = up.filter((node) => node.totalBytes).map((node) => Math.ceil(100 - 100 * node.freeBytes / node.totalBytes));
  const disks = used.length ? `, and the fullest disk has ${Math.max(...used)} % in use` : '';
  fillFirst('nodes', nodes.map((node) => [
    noted(label(node, nodes), node.diskClass === 'none' ? node.address : `${node.address}, ${node.diskClass}`),
    node.rack || '-',
    [node.state === 'silent' ? `down for ${Math.round(node.silentSeconds)} s` : node.state, STATES[node.state] ?? ''],
    node.diskFailing ? ['failing: replace it', 'bad']
      : node.diskErrors ? [plural(node.diskErrors, 'error'), 'bad'] : ['good', 'good'],
    scrub(node),
    [noted(bytes(node.freeBytes), `of ${bytes(node.totalBytes)}`.replaceAll(' ', '\u00a0')), node.freeBytes < node.totalBytes / 10 ? 'bad' : ''],
    node.chunks.toLocaleString('en'),
    `${bytes(node.bytesPerSecond)}/s`,
    milliseconds(node.fsyncP99Ms),
    moment(node.lastErrorMs),
    changes(node, label(node, nodes)),
  ]), `${up.length} of ${nodes.length} nodes are in service${disks}. Those with problems come first.`);
}

function scrub(node) {
  const found = [[node.damagedSectors, 'damaged'], [node.repairedSectors, 'repaired']]
    .filter(([sectors]) => sectors > 0).map(([sectors, state]) => `${plural(sectors, 'sector')} ${state}`);
  return [noted(node.lastScrubMs ? new Date(node.lastScrubMs).toLocaleDateString() : 'none yet', found.join(', ')), node.damagedSectors > 0 ? 'bad' : ''];
}

// As NodeId.label: the number tells two stores of one name apart.
function label(node, nodes) {
  return nodes.some((other) => other.id !== node.id && other.name === node.name) ? `${node.name} (--id ${node.id})` : node.name;
}

function changes(node, name) {
  const button = (what, text, question) => {
    const element = make('button', { type: 'button', id: `${what}-${node.id}`, 'aria-label': `${text} ${name}` }, text);
    element.onclick = () => act(what, String(node.id), question);
    return element;
  };
  if (node.state === 'draining' || node.state === 'maintenance') {
    return button('serve', 'Serve', `Use ${name} as usual again?`);
  }
  return make('span', { class: 'buttons' },
    button('drain', 'Drain', `Move all chunks of ${name} to other nodes? It serves meanwhile, and can be switched off when it is empty.`),
    button('maintenance', 'Maintenance', `Announce one hour of maintenance for ${name}? Its chunks are not copied when it is down.`));
}

function showServers(servers) {
  fill($('servers'), servers.map((server) => [
    server.name,
    server.address,
    server.role === 'silent' ? [`down for ${Math.round(server.silentSeconds)} s`, 'bad'] : [server.role, 'good'],
    server.lagEntries.toLocaleString('en'),
    server.diskFull ? ['full', 'bad'] : '-',
    moment(server.lastErrorMs),
  ]));
}

function showMounts(cluster) {
  fillFirst('mounts', cluster.busiestMounts.map((mount) => {
    const all = Object.entries(mount.operations);
    const slowest = all.filter(([, now]) => now.perSecond).sort((a, b) => b[1].p99Ms - a[1].p99Ms)[0];
    const silent = mount.silentSeconds > 15 ? [`unreachable for ${Math.round(mount.silentSeconds)} s`, 'bad'] : null;
    return [
      noted(mount.mount, mount.address.replace(/^.*\//, '')),
      mount.volume,
      `${bytes(mount.operations.read?.bytesPerSecond ?? 0)}/s`,
      `${bytes(mount.operations.write?.bytesPerSecond ?? 0)}/s`,
      `${count(all.reduce((sum, [, now]) => sum + now.perSecond, 0))}/s`,
      slowest ? `${slowest[0]}: ${milliseconds(slowest[1].p99Ms)}` : '-',
      mount.transport ? noted(`${mount.transport.toUpperCase()}, relay ${mount.relay}`,
        mount.relayedBytes ? `${bytes(mount.relayedBytes)} relayed` : '') : '-',
      mount.rack || '-',
      mount.version || '-',
      silent ?? (mount.waits.length ? [make('span', {}, ...mount.waits.map((wait) =>
        make('div', {}, words(wait)))), 'warn'] : '-'),
    ];
  }), `${plural(cluster.mounts, 'mount')}. Those with problems come first, and then the busiest.`);
}

function showEvents(events) {
  $('events').replaceChildren(...events.map((event) => make('li', {},
    make('time', { datetime: new Date(event.atMs).toISOString() }, new Date(event.atMs).toLocaleTimeString()), event.text)));
}

// ---- actions ----

async function act(what, node, question) {
  const dialog = $('confirm');
  $('question').textContent = question;
  dialog.querySelector('.main').textContent = 'Yes';
  dialog.returnValue = 'no';
  dialog.showModal();
  await new Promise((closed) => dialog.addEventListener('close', closed, { once: true }));
  if (dialog.returnValue !== 'yes') return;
  const answer = await fetchOwn('action', { method: 'POST', body: JSON.stringify({ do: what, node }) });
  if (!answer.ok) $('age').textContent = `Refused: ${await answer.text()}`;
}

// ---- diagrams ----

const plots = [];

/** Steps between the ticks of an axis, chosen so that its labels are round and all different. */
const BINARY_STEPS = Array.from({ length: 60 }, (_, i) => 2 ** i);
const DECIMAL_STEPS = Array.from({ length: 10 }, (_, i) => [1, 2, 5].map((digit) => digit * 10 ** (i - 1))).flat();

/** The time axis ends at the newest point. For a single point, uPlot would show the next 1,000 days. */
function timeRange(chart, from, to) {
  const times = chart.data[0];
  if (times.length > 1) return [from, to]; // All points, or those that the user has zoomed in on.
  const last = times[0] ?? Date.now() / 1000;
  return [last - 60, last];
}

function plot(id, series, format, data, steps = BINARY_STEPS) {
  const style = getComputedStyle(document.documentElement);
  const axis = { stroke: style.getPropertyValue('--soft'), grid: { stroke: style.getPropertyValue('--line'), width: 1 } };
  const box = $(id);
  const width = () => Math.max(200, box.clientWidth);
  const value = (_, number) => (number == null ? '-' : format(number));
  const made = new uPlot({
    width: width(),
    height: 190,
    cursor: { y: false },
    scales: { x: { range: timeRange }, y: { range: (_, low, high) => [0, Math.max(high * 1.1, 1)] } },
    axes: [{ ...axis, space: 80 }, { ...axis, size: 80, incrs: steps, space: 24, values: (_, ticks) => ticks.map(format) }],
    series: [{ value: (_, at) => (at == null ? '-' : new Date(at * 1000).toLocaleString()) },
      ...series.map(([label, stroke]) => ({ label, stroke, width: 1.5, value }))],
  }, data, box);
  new ResizeObserver(() => made.setSize({ width: width(), height: 190 })).observe(box);
  return made;
}

/** Columns of one figure for uPlot: the times, then one list for each kind. */
function columns(samples, kinds, figure) {
  return [samples.map((sample) => sample.atMs / 1000),
    ...kinds.map((kind) => samples.map((sample) => sample.operations[kind]?.[figure] ?? 0))];
}

async function drawHistory() {
  const { samples, space } = await (await fetchOwn('history')).json();
  const colored = (kinds) => kinds.map((kind) => [kind, COLORS[kind]]);
  for (const [id, kinds, figure, format, steps] of [
    ['throughput', ['read', 'write'], 'bytesPerSecond', (value) => `${bytes(value)}/s`, BINARY_STEPS],
    ['operations', KINDS, 'perSecond', count, DECIMAL_STEPS],
    ['latency', KINDS, 'p99Ms', count, DECIMAL_STEPS],
  ]) {
    const made = plot(id, colored(kinds), format, columns(samples, kinds, figure), steps);
    plots.push(() => made.setData(columns(samples, kinds, figure)));
  }
  const growth = plot('growth', [['used', COLORS.read], ['total', COLORS.metadata]], bytes, [[], [], []]);
  // The history has one point an hour, so the present is added as its last point.
  plots.push((view) => {
    const now = { atS: view.atMs / 1000, ...view.cluster.space };
    const points = [...space.filter((point) => point.atS < now.atS), now];
    growth.setData(['atS', 'usedBytes', 'totalBytes'].map((figure) => points.map((point) => point[figure])));
  });
  return samples;
}

// ---- start ----

async function start() {
  let last = 0;
  const samples = await drawHistory();
  const events = new EventSource(`events?${sessionStorage.getItem('key')}`);
  events.onmessage = (message) => {
    const view = JSON.parse(message.data);
    last = Date.now();
    showHealth(view);
    showFigures(view);
    showClasses(view.cluster.classes);
    showNodes(view.cluster);
    showServers(view.cluster.metadataServers);
    showMounts(view.cluster);
    showEvents(view.events);
    if (!samples.length || samples.at(-1).atMs < view.atMs) samples.push({ atMs: view.atMs, operations: view.operations });
    if (samples.length > SAMPLES_MAX) samples.shift();
    plots.forEach((redraw) => redraw(view));
  };
  setInterval(() => {
    const seconds = Math.round((Date.now() - last) / 1000);
    $('age').textContent = !last ? '' : seconds > 15 ? `No update for ${seconds} s: the server is down or does not lead. Run: keelfs dashboard` : 'Live';
  }, 1000);
}

// The diagrams take their colors when they are drawn.
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => location.reload());
start();

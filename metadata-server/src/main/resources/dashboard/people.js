'use strict';
// Shows users, groups, roles, hosts and certificates, and sends the orders about them. No password is typed here.

const $ = (id) => document.getElementById(id);
const LOSS = 'Mounts that lose a permission also lose their unsynced changes.';

/** Makes an element. Texts stay texts, whatever they contain. */
function make(tag, ...children) {
  const element = document.createElement(tag);
  element.append(...children);
  return element;
}

/** Fills a table. A cell is a text, an element, or a list of them. */
function fill(table, rows) {
  const labels = [...table.querySelectorAll('th')].map((th) => th.textContent);
  table.tBodies[0].replaceChildren(...rows.map((cells) => make('tr', ...cells.map((content, i) => {
    const cell = make('td', make('span', ...[content].flat().flatMap((each) => [each, ' '])));
    cell.dataset.label = labels[i];
    return cell;
  }))));
}

function say(text, good) {
  $('outcome').hidden = false;
  const line = $('outcome').firstElementChild;
  line.textContent = text;
  line.className = good ? 'good' : 'bad';
  line.scrollIntoView({ block: 'nearest' });
}

function confirmed(question) {
  const dialog = $('confirm');
  $('question').textContent = question;
  dialog.returnValue = 'no';
  dialog.showModal();
  return new Promise((resolve) => { dialog.onclose = () => resolve(dialog.returnValue === 'yes'); });
}

/** Returns the answer, or null after it has shown the failure. */
async function ask(path, options) {
  try {
    const answer = await fetchOwn(path, options);
    if (answer.ok) return answer;
    say(await answer.text(), false);
  } catch {
    say('The metadata server does not respond.', false);
  }
  return null;
}

async function order(wish) {
  const answer = await ask('people-action', { method: 'POST', body: JSON.stringify(wish) });
  if (answer) {
    const text = await answer.text();
    await show();
    say(text, true);
  }
  return answer !== null;
}

function button(label, question, wish) {
  const element = make('button', label);
  element.type = 'button';
  element.dataset.order = Object.values(wish).join(' ');
  element.onclick = async () => { if (await confirmed(question)) order(wish); };
  return element;
}

function userRow({ name, uid, state, groups }) {
  const toggle = state === 'disabled'
    ? button('Enable', `Enable ${name}?`, { do: 'user-enable', name })
    : button('Disable', `Disable ${name}? ${LOSS}`, { do: 'user-disable', name });
  return [name, String(uid), state, groups.join(', '),
    [toggle, button('Remove', `Remove ${name} for good? ${LOSS}`, { do: 'user-remove', name })]];
}

function groupRow({ name: group, gid, members }) {
  const leave = (name) => button(`Take out ${name}`, `Take ${name} out of ${group}? ${LOSS}`, { do: 'group-leave', group, name });
  const remove = button('Remove', `Remove ${group}?`, { do: 'group-remove', name: group });
  return [group, String(gid), members.join(', '), members.length ? members.map(leave) : remove];
}

function roleRow({ name, volume, role }) {
  return [name, volume, role, button('Revoke', `Revoke the role of ${name} in ${volume}? ${LOSS}`, { do: 'role-revoke', name, volume })];
}

async function show() {
  const all = await (await ask('people'))?.json();
  if (!all) return;
  fill($('users'), all.users.map(userRow));
  fill($('groups'), all.groups.map(groupRow));
  fill($('roles'), all.roles.map(roleRow));
  fill($('hosts'), all.hosts.map((host) => [host.name, host.role, host.uids, host.gids]));
  fill($('certificates'), all.certificates.map((each) => [each.name, each.role ?? '-', each.state, each.issued ?? '-', each.validUntil ?? '-']));
}

for (const form of document.querySelectorAll('form.order')) {
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (await order({ do: form.id, ...Object.fromEntries(new FormData(form)) })) form.reset();
  };
}
show();

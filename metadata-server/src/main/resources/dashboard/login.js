'use strict';
// Keeps the key of a login for this origin alone. The cookie also goes to each other port of the host.

function fetchOwn(path, options) {
  return fetch(path, { ...options, headers: { 'X-Keelfs': sessionStorage.getItem('key') } });
}

if (document.currentScript.dataset.key) {
  sessionStorage.setItem('key', document.currentScript.dataset.key);
  location.replace('/');
} else if (!sessionStorage.getItem('key')) {
  document.body.textContent = 'A login counts for one tab. Log in with: keelfs dashboard';
}

// Routes by the URL's fragment, polls the current view, and reports stale data.
import { activityView, groupsView, memoryView, overviewView, poolsView, tenantsView } from './cluster.js';
import { h, patch } from './dom.js';
import { nodeView, vmView } from './objects.js';
import { nodesView, searchView, vmsView } from './tables.js';
import { encode, href } from './widgets.js';

const POLL_MS = 2000;
const SCAN_POLL_MS = 10000;  // these parameters make the replica's scan of all nodes or VMs slower
const SCANS = ['q', 'tenant', 'label', 'state', 'sort', 'group'];
const SCAN_ROWS = 10000;  // so does a list of more rows
const TIMEOUT_MS = 5000;
const TOKEN_KEY = 'blixard-token';

// A view takes a query function and the route, and resolves to its elements.
const VIEWS = new Map([
  ['', overviewView], ['nodes', nodesView], ['node', nodeView], ['vm', vmView], ['search', searchView],
  ['activity', activityView], ['tenants', tenantsView], ['memory', memoryView], ['vms', vmsView],
  ['groups', groupsView], ['pools', poolsView],
]);

const main = document.querySelector('main');
const [banner, source, search, login] = ['stale', 'source', 'search', 'login'].map((id) => document.getElementById(id));
const signOut = document.getElementById('sign-out');

let timer;
let round = 0;  // responses of an earlier round are dropped
let shown = {};  // the fragment and time of the data on display
const scrollPositions = new Map();  // by URL

class HttpError extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

function routeOf(url) {
  const [, view, parameters] = new URL(url).hash.match(/^#?\/?([^?]*)(.*)$/s);
  return { view, parameters: Object.fromEntries(new URLSearchParams(parameters)) };
}

async function request(name, parameters) {
  const token = sessionStorage.getItem(TOKEN_KEY);
  const response = await fetch(`dashboard/api/${name}${encode(parameters)}`, {
    headers: token ? { Authorization: `Bearer ${token}` } : {},
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  if (!response.ok) throw new HttpError(response.status, (await response.text()).trim());
  return response.json();
}

function setStale(text) {
  banner.hidden = !text;
  patch(banner, h('p', {}, text));  // an unchanged text is not announced again
  if (text) source.textContent = 'Stale';
}

function show(content) {
  patch(main, h('main', {}, content));
  // Fields keep what is being typed, until the route changes.
  if (shown.hash !== location.hash) for (const form of main.querySelectorAll('form')) form.reset();
  document.title = `${main.querySelector('h1')?.textContent ?? 'Sign in'} – Blixard`;
  shown = { hash: location.hash, time: new Date() };
}

// Nothing is polled until the form is submitted.
function showLogin(reason) {
  clearTimeout(timer);
  round++;
  sessionStorage.removeItem(TOKEN_KEY);
  signOut.hidden = true;
  show([]);
  shown = {};
  search.reset();
  setStale('');
  source.textContent = '';
  document.getElementById('login-reason').textContent = reason;
  login.hidden = false;
  login.token.focus();
}

function showError(error) {
  if (error.status === 401 || error.status === 403) return showLogin(error.message);
  if (error.status < 500) {
    setStale('');
    return show([h('h1', {}, error.status === 404 ? 'Not found' : 'Invalid request'), h('p', {}, error.message)]);
  }
  const reason = error.status ? error.message : 'the replica does not respond';
  if (shown.hash === location.hash) {
    return setStale(`Stale data from ${shown.time.toLocaleTimeString()}: ${reason}. Retrying.`);
  }
  main.replaceChildren();
  shown = {};
  return setStale(`No data: ${reason}. Retrying.`);
}

async function refresh() {
  clearTimeout(timer);
  const thisRound = ++round;
  const route = routeOf(location);
  const responses = [];
  const query = async (name, parameters = {}) => {
    const response = await request(name, parameters);
    responses.push(response);
    return response;
  };
  try {
    if (!VIEWS.has(route.view)) throw new HttpError(404, 'The dashboard has no such page.');
    const content = await VIEWS.get(route.view)(query, route);
    if (thisRound !== round) return;
    show(content);
    source.textContent = responses[0] ? `Live from replica ${responses[0].replicaId}` : '';
    const stale = responses.find((response) => response.stale);
    setStale(stale ? `The data of replica ${stale.replicaId} may be stale: ${stale.stale}.` : '');
  } catch (error) {
    if (thisRound !== round) return;
    showError(error);
  }
  signOut.hidden = !sessionStorage.getItem(TOKEN_KEY);
  const scans = route.view !== 'vm' && SCANS.some((name) => route.parameters[name]) ||
    responses.some((response) => response.totalRows > SCAN_ROWS);
  if (login.hidden && !document.hidden) timer = setTimeout(refresh, scans ? SCAN_POLL_MS : POLL_MS);
}

function markSection() {
  for (const link of document.querySelectorAll('header nav a')) {
    link.ariaCurrent = link.hash === href(routeOf(location).view) ? 'page' : null;
  }
}

// Equal for the pages, orders and filters of one view.
function subjectOf(url) {
  const { view, parameters: { name, tenant, id, zone, rack, group } } = routeOf(url);
  return JSON.stringify([view, name, tenant, id, zone, rack, group]);
}

// The browser would restore a scroll position before the data has arrived. The state marks visited history entries.
history.scrollRestoration = 'manual';
history.replaceState('shown', '');

window.addEventListener('hashchange', async ({ oldURL, newURL }) => {
  const position = history.state && scrollPositions.get(newURL);
  history.replaceState('shown', '');
  scrollPositions.set(oldURL, window.scrollY);
  markSection();
  if (!login.hidden) return;
  await refresh();
  if (location.href !== newURL || !login.hidden) return;
  const isNew = subjectOf(oldURL) !== subjectOf(newURL);
  if (isNew) main.focus({ preventScroll: true });
  if (isNew || position != null) window.scrollTo(0, position ?? 0);
});

// The next page starts at its first row. The pager sticks to the window's top, so it stays under the pointer.
main.addEventListener('click', ({ target }) => {
  const listing = target.closest('.pager a[href]')?.closest('.listing');
  if (listing?.getBoundingClientRect().top < 0) listing.scrollIntoView();
});

// A hidden tab does not poll.
document.addEventListener('visibilitychange', () => {
  if (document.hidden || !login.hidden) return;
  source.textContent = 'Updating';
  refresh();
});

document.addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.target.matches('input')) return;
  event.preventDefault();
  search.q.select();
});

search.addEventListener('submit', (event) => {
  event.preventDefault();
  location.hash = href('search', { q: search.q.value.trim() });
});

// A form within a view sets the route's parameters of the same names, and returns to the first page.
main.addEventListener('submit', (event) => {
  event.preventDefault();
  const { view, parameters } = routeOf(location);
  for (const name of event.target.dataset.resets.split(' ')) delete parameters[name];
  for (const [name, value] of new FormData(event.target)) parameters[name] = value.trim() || undefined;
  location.hash = href(view, parameters);
});
main.addEventListener('change', (event) => event.target.matches('select') && event.target.form.requestSubmit());

signOut.addEventListener('click', () => showLogin(''));

login.addEventListener('submit', (event) => {
  event.preventDefault();
  const token = login.token.value.trim();
  login.reset();
  if (!/^[\x20-\x7e]+$/.test(token)) return showLogin('A token has only printable ASCII characters.');
  sessionStorage.setItem(TOKEN_KEY, token);
  login.hidden = true;
  return refresh();
});

markSection();
refresh();

// The page's state and its loop: wait for the operator's next overview, load what the current view
// needs beside it, and draw.
//
// A view is a module with render({overview, route, data, reload}). It may have load(route, overview),
// which resolves to data, and loadOnce, if that is too expensive to repeat with each overview.
import { get, path } from './api.js';
import { render } from './dom.js';
import { currentRoute } from './route.js';
import { shell, tabs } from './shell.js';
import { restoreTheme, toggleTheme } from './theme.js';
import { viewOf } from './views/index.js';

const retryMs = 1000;
// However fast news arrive, the page asks at most this often.
const pauseMs = 100;

const state = {
  overview: null,
  receivedAt: performance.now(),
  route: currentRoute(),
  // page is what the view has loaded for the route. Each navigation replaces it.
  page: {},
};

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

function draw() {
  render(shell({ ...state, silentMs: performance.now() - state.receivedAt, reload: load, toggleTheme: switchTheme }), document.body);
}

async function follow() {
  for (;;) {
    while (document.hidden) await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
    try {
      state.overview = await get(path`api/overview?after=${state.overview?.revision ?? ''}`);
      state.receivedAt = performance.now();
    } catch {
      await sleep(retryMs); // the shell tells of the silence
      continue;
    }
    // A load that has failed is repeated, so that its notice ends when its cause does.
    if (!viewOf(state.route).loadOnce || !state.page.started || state.page.error) load();
    draw();
    await sleep(pauseMs);
  }
}

async function load() {
  const { page, route, overview } = state;
  const view = viewOf(route);
  if (!view.load || page.loading || !overview?.leading) return;
  page.started = page.loading = true;
  if (view.loadOnce) draw();
  try {
    Object.assign(page, { data: await view.load(route, overview), error: null });
  } catch (error) {
    page.error = error.message;
  }
  page.loading = false;
  draw();
}

function navigate() {
  const before = state.route;
  state.route = currentRoute();
  const view = viewOf(state.route);
  const sameView = view === viewOf(before);
  // Within a view the old data stays until the new has come, so that focus is not lost.
  state.page = { data: sameView && !view.loadOnce ? state.page.data : undefined };
  load();
  draw();
  if (!sameView) {
    document.querySelector('main').focus({ preventScroll: true });
    scrollTo(0, 0);
  }
}

function switchTheme() {
  toggleTheme();
  draw();
}

function shortcut(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.matches('input')) return;
  const tab = tabs[Number(event.key) - 1];
  if (tab) {
    location.hash = tab.href;
  } else if (event.key === 't') {
    switchTheme();
  } else if (event.key === '/') {
    event.preventDefault();
    location.hash = '#/services';
    navigate();
    document.querySelector('input[type=search]')?.focus();
  }
}

restoreTheme();
addEventListener('hashchange', navigate);
addEventListener('keydown', shortcut);
setInterval(() => performance.now() - state.receivedAt > 2 * retryMs && draw(), retryMs);
draw();
follow();

// What surrounds every view: the header, the notices about stale data, and the footer.
import { el } from './dom.js';
import { age } from './format.js';
import { icon } from './parts/status.js';
import { command, empty, withCode } from './parts/layout.js';
import { currentTheme } from './theme.js';
import { viewOf } from './views/index.js';

// An overview arrives every second, and the engine finishes a round twice as often.
const staleAfterMs = 4000;

export const tabs = [
  { name: 'Overview', href: '#/', views: ['', 'regions'] },
  { name: 'Latency', href: '#/latency', views: ['latency'] },
  { name: 'Services', href: '#/services', views: ['services'] },
  { name: 'Timeline', href: '#/timeline', views: ['timeline'] },
  { name: 'Drills', href: '#/drills', views: ['drills'] },
  { name: 'What if', href: '#/whatif', views: ['whatif'] },
  { name: 'Map', href: '#/map', views: ['map'] },
];

export function shell(state) {
  const { overview, route, page } = state;
  const tab = tabs.find(({ views }) => views.includes(route.view));
  const stale = staleness(state);
  document.title = [stale && 'Stale', tab?.name, overview?.cluster, 'Causeway'].filter(Boolean).join(' · ');
  return [
    el('button.skip', { onClick: () => document.querySelector('main').focus() }, 'Skip to content'),
    header(state, tab, stale),
    el('div.notices', { role: 'status' },
      stale && notice('bad', stale),
      !stale && page.error && page.data && notice('bad', `This view is not being updated: ${page.error}`),
      overview?.warnings.map((text) => notice('warn', text))),
    el('main', { tabIndex: -1, class: overview && (stale || (page.error && page.data)) && 'stale' }, content(state)),
    footer(overview),
  ];
}

function staleness({ overview, silentMs }) {
  if (silentMs > staleAfterMs) {
    const shown = overview ? ' What you see is from before that.' : '';
    return `The operator has not answered for ${age(silentMs)}.${shown} The page keeps trying; check that the port-forward is still running.`;
  }
  if (overview?.ageMs > staleAfterMs) return `The operator has finished no routing round for ${age(overview.ageMs)}. What you see is from before that.`;
  return null;
}

const notice = (tone, text) => el('p.notice', { class: tone }, icon(tone), el('span', withCode(text)));

function header({ overview, toggleTheme }, current, stale) {
  const [tone, word] = stale ? ['bad', 'Stale'] : !overview ? ['none', 'Connecting'] : overview.leading ? ['good', 'Live'] : ['none', 'Not leading'];
  const other = currentTheme() === 'dark' ? 'light' : 'dark';
  return el('header.top',
    el('a.brand', { href: '#/' }, el('img', { src: 'icon.svg', alt: '', width: 24, height: 24 }), 'Causeway'),
    el('nav', { 'aria-label': 'Views' },
      tabs.map((tab, i) => el('a', { href: tab.href, 'aria-current': tab === current ? 'page' : null, 'aria-keyshortcuts': i + 1 }, tab.name))),
    el('p.place', overview?.cluster && [overview.federation && [el('b', overview.federation), ' '], 'seen from ', el('b', overview.cluster)]),
    el('span.live', { class: tone }, word),
    el('button.theme', { onClick: toggleTheme, title: `Switch to the ${other} theme`, 'aria-label': `Switch to the ${other} theme` },
      el('svg', { viewBox: '0 0 16 16', width: 16, height: 16, 'aria-hidden': true },
        el('circle', { cx: 8, cy: 8, r: 6.25, fill: 'none', stroke: 'currentColor', 'stroke-width': 1.5 }),
        el('path', { d: 'M8 2a6 6 0 0 1 0 12z', fill: 'currentColor' }))));
}

function content({ overview, route, page, reload }) {
  if (!overview) return empty('Connecting to the operator…');
  if (!overview.leading) {
    return empty(`${overview.replica} is not the leader`,
      'Only the leading operator hears from the gateways. This page fills if the replica takes over. To open the leader’s console, run:',
      command('causewayctl console'));
  }
  if (!overview.configured) return empty('This cluster is in no federation yet', 'Apply a MeshFederation, or see why the one you have is not ready:', command('kubectl describe meshfederations'));
  if (page.error && !page.data) {
    return empty('This view could not be loaded', page.error, el('button.button', { onClick: reload }, 'Try again'));
  }
  try {
    return viewOf(route).render({ overview, route, data: page.data, loading: page.loading, reload });
  } catch (error) {
    // For example after an upgrade of the operator. Thrown on, it would end the updates under a page that says Live.
    reportError(error);
    return empty('This view could not be drawn', `Reload the page. The cause: ${error.message}`);
  }
}

function footer(overview) {
  const key = (name) => el('kbd', name);
  return el('footer',
    el('p', overview && `${overview.replica} · ${overview.version} · read-only`),
    el('p', key('1'), ' – ', key(String(tabs.length)), ' views', key('/'), ' find a service', key('t'), ' theme'));
}

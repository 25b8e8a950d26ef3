// One region's clusters, or all, with the evidence behind each verdict.
import { el } from '../dom.js';
import { age, ms, percent, plural, rate, unknown } from '../format.js';
import { empty, figures, heading, muted, panel, table } from '../parts/layout.js';
import { badge, clusterState, pairStates, regionState } from '../parts/status.js';
import { link } from '../route.js';

export function render({ overview, route: { args: [name] } }) {
  const above = el('a', { href: '#/' }, 'Overview');
  if (!name) return [heading({ above, title: 'All regions' }), overview.regions.map((region) => clusters(region, overview.cluster, region.name))];
  const region = overview.regions.find((one) => one.name === name);
  if (!region) return empty(`No member is in the region ${name}`, null, el('a.button', { href: '#/' }, 'Go to the overview'));
  const { pair, requests } = region;
  const [tone, word] = regionState(region);
  return [
    heading({
      above, tone, title: `${name}: ${word.toLowerCase()}`, detail: `${plural(region.clusters.length, 'cluster')}, as seen from ${overview.cluster}`,
      aside: el('a.button', { href: link(['whatif', name]) }, `What if ${name} is lost?`),
    }),
    el('section.panel', figures([
      pair && { label: 'Round trip', value: ms(pair.rttMs), note: el('a', { href: link(['latency', pair.from, pair.to]) }, `${pairStates[pair.state][1]}; see the last hour`) },
      { label: 'Requests from here', value: rate(requests.perSecond), note: 'last 10 s' },
      { label: 'Errors', value: requests.perSecond ? percent(requests.errors) : unknown },
      { label: 'Request p50', value: ms(requests.p50Ms) },
      { label: 'Request p99', value: ms(requests.p99Ms) },
    ])),
    clusters(region, overview.cluster, 'Clusters'),
  ];
}

const clusters = (region, own, title) =>
  panel({ title, name: 'clusters' }, table([
    { label: 'Cluster', cell: ({ name }) => el('b', name) },
    { label: 'State', cell: (cluster) => badge(clusterState(cluster)) },
    { label: 'For', cell: ({ name, ageMs, degraded }) => (name === own || degraded ? unknown : age(ageMs)) },
    { label: 'Evidence', cell: ({ cause, degraded }) => el('span.wrap', muted(degraded ?? cause)) },
  ], region.clusters, ({ name }) => name));

// One region's clusters, or all, with the evidence behind each verdict.
import { el } from '../dom.js';
import { age, dateTime, ms, percent, plural, rate, unknown } from '../format.js';
import { empty, figures, heading, muted, panel, table, withCode } from '../parts/layout.js';
import { badge, labelOf } from '../parts/status.js';
import { link } from '../route.js';

export function render({ overview, route: { args: [name] } }) {
  const above = el('a', { href: '#/' }, 'Overview');
  if (!name) return [heading({ above, title: 'All regions' }), overview.regions.map((region) => clusters(region, overview.now, region.name))];
  const region = overview.regions.find((one) => one.name === name);
  if (!region) return empty(`No member is in the region ${name}`, null, el('a.button', { href: '#/' }, 'Go to the overview'));
  const { pair, requests } = region;
  return [
    heading({
      above, tone: region.label.tone, title: region.headline, detail: `${plural(region.clusters.length, 'cluster')}, as seen from ${overview.cluster}`,
      aside: el('a.button', { href: link(['whatif', name]) }, `What if ${name} is lost?`),
    }),
    el('section.panel', figures([
      pair && { label: 'Round trip', value: ms(pair.rttMs), note: el('a', { href: link(['latency', pair.from, pair.to]) }, `${labelOf(overview.pairLabels, pair.state).text}; see the last hour`) },
      { label: `Requests from ${overview.cluster}`, value: rate(requests.perSecond), note: 'last 10 s' },
      { label: 'Errors', value: requests.perSecond ? percent(requests.errors) : unknown },
      { label: 'Request p50', value: ms(requests.p50Ms) },
      { label: 'Request p99', value: ms(requests.p99Ms) },
    ])),
    clusters(region, overview.now, 'Clusters'),
  ];
}

const duration = ({ since, earlier }, now) =>
  [`${earlier ? 'at least ' : ''}${age(Date.parse(now) - Date.parse(since))}`, el('span.instead', `since ${earlier ? 'before ' : ''}${dateTime(since)}`)];

const clusters = (region, now, title) =>
  panel({ title, name: 'clusters' }, table([
    { label: 'Cluster', cell: ({ name }) => el('b', name) },
    { label: 'State', cell: ({ label }) => badge(label) },
    { label: 'For', cell: (cluster) => (cluster.since ? duration(cluster, now) : unknown) },
    { label: 'Why', wide: true, cell: ({ evidence }) => el('span.wrap', muted(withCode(evidence))) },
  ], region.clusters, ({ name }) => name));

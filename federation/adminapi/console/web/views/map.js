// Who calls whom: all services, the namespaces, one namespace, or the calls around one service.
import { get, path } from '../api.js';
import { el } from '../dom.js';
import { ms, percent, plural, rate, unknown } from '../format.js';
import { cause } from '../parts/cause.js';
import { graph, loadLayout, otherClients } from '../parts/graph.js';
import { choices, empty, heading, loading, muted, panel, table } from '../parts/layout.js';
import { badge } from '../parts/status.js';
import { link, serviceLink } from '../route.js';

export async function load({ query: { namespace = '', around = '' } }) {
  const [map] = await Promise.all([get(path`api/map?namespace=${namespace}&around=${around}`), loadLayout()]);
  return map;
}

export function render({ overview, route: { query: { namespace, around } }, data }) {
  if (!data) return loading();
  const current = around ? around.split('/')[0] : namespace;
  return [
    heading({
      above: around && el('a', { href: serviceLink(around) }, 'Routes of this service'),
      title: around ? `Calls around ${around}` : namespace ? `Calls of the namespace ${namespace}` : 'Who calls whom',
      detail: `${plural(data.services, 'service')} in ${plural(data.namespaces.length, 'namespace')}. Figures are those of ${overview.cluster} in the last 10 s. Only calls through a gateway are seen.`,
    }),
    data.namespaces.length > 1 && choices('Namespace', [
      { label: 'All', href: link(['map']), current: !current },
      ...data.namespaces.map((name) => ({ label: name, href: link(['map'], { namespace: name }), current: name === current })),
    ]),
    cause(data.diagnosis, data.tone),
    data.nodes.length ? [picture(data, around), data.edges.length > 0 && calls(data.edges)] : el('section.panel',
      empty(`No calls are seen in ${overview.cluster}`, 'A service appears once it is called through a gateway. Its own calls appear if it is exported.')),
  ];
}

const picture = (data, around) =>
  panel({ title: 'Map', note: 'Dashed arrows cross regions, red ones fail, and dotted ones have calls only in other clusters. A box opens its service or namespace' },
    graph(data, around),
    data.omitted > 0 && el('p.more', `Not shown: ${plural(data.omitted, 'arrow')} with fewer calls, or further away. A name in the table below shows its own.`),
    data.partial && el('p.more', 'Some members share only their busiest pairs. Their own consoles have all.'));

const end = (id) => (id === otherClients ? muted('Other clients') : el('a.name', { href: link(['map'], id.includes('/') ? { around: id } : { namespace: id }) }, id));

const calls = (edges) =>
  panel({ title: 'Calls', name: 'pairs', note: 'On TCP and UDP ports a call is a connection' },
    table([
      { label: 'Caller', cell: ({ from }) => end(from) },
      { label: 'Calls', wide: true, cell: ({ to }) => end(to) },
      { label: 'Rate', numeric: true, cell: ({ perSecond }) => rate(perSecond) },
      { label: 'Failing', numeric: true, cell: (edge) => (edge.fails ? badge({ tone: 'bad', text: percent(edge.failing) }) : edge.perSecond ? percent(edge.failing) : unknown) },
      { label: 'Mean time', numeric: true, cell: ({ meanMs }) => ms(meanMs) },
      { label: 'To other regions', cell: ({ crossRegion, regions }) => (crossRegion ? `${percent(crossRegion)} to ${regions.join(', ')}` : unknown) },
      { label: 'In other clusters', numeric: true, cell: ({ elsewherePerSecond }) => rate(elsewherePerSecond) },
    ], edges, ({ from, to }) => `${from} ${to}`));

// The list of imported services, with a filter.
import { get, path } from '../api.js';
import { el } from '../dom.js';
import { count, plural } from '../format.js';
import { empty, heading, loading, panel, table } from '../parts/layout.js';
import { noServices, portTable } from '../parts/ports.js';
import { link, serviceLink } from '../route.js';

export const load = ({ query: { filter = '' } }) => get(path`api/services?filter=${filter}`);

export function render({ overview, route: { query: { filter = '' } }, data }) {
  return [
    heading({
      title: 'Services',
      detail: `${plural(overview.services.total, 'service')} imported in ${overview.cluster}, the most urgent first. Figures cover the last 10 s.`,
      aside: el('input.search', {
        type: 'search', placeholder: 'Filter by name, cluster or state', 'aria-label': 'Filter services', maxLength: 200,
        // The URL has the text at once; the route follows it a moment later.
        value: new URLSearchParams(location.hash.split('?')[1]).get('filter') ?? '',
        onInput: ({ target }) => location.replace(link(['services'], { filter: target.value })),
      }),
    }),
    el('section.panel', list(data, filter)),
    data?.denied && denied(data.denied, overview.cluster),
  ];
}

const denied = (services, cluster) =>
  panel({ title: 'Not imported', name: 'denied', note: `The exporters' access rules allow no caller of ${cluster}` },
    table([{ label: 'Service', cell: (service) => el('a.name', { href: serviceLink(service) }, service) }], services, (service) => service));

function list(data, filter) {
  if (!data) return loading();
  const { matches, ports } = data;
  if (!matches) return filter.trim() ? empty(`No service matches “${filter.trim()}”`, null, el('a.button', { href: '#/services' }, 'Show all')) : noServices();
  return [portTable(ports), matches > ports.length && el('p.more', `The first ${ports.length} of ${count(matches)} ports. Use the filter to find the others.`)];
}

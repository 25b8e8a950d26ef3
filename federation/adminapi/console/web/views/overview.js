// The overview: what is wrong, which pair is slow, what moved and why, and whether objectives hold.
import { el } from '../dom.js';
import { plural } from '../format.js';
import { eventList } from '../parts/events.js';
import { empty, heading, panel, withCode } from '../parts/layout.js';
import { regionMap } from '../parts/map.js';
import { noServices, portTable } from '../parts/ports.js';
import { icon } from '../parts/status.js';

export function render({ overview }) {
  const { headline, tone, answers, regions, services, events, cluster, now } = overview;
  const clusters = regions.reduce((sum, region) => sum + region.clusters.length, 0);
  return [
    heading({ tone, title: headline, detail: `${plural(clusters, 'cluster')} in ${plural(regions.length, 'region')} · ${plural(services.total, 'imported service')}` }),
    el('div.answers', answers.map(card)),
    el('div.split',
      panel({ title: 'Regions', note: `Traffic from ${cluster} in the last 10 s, and round trips` }, regionMap(overview)),
      panel({ title: 'Latest events', name: 'latest', aside: el('a', { href: '#/timeline' }, 'Timeline') },
        events.length ? eventList(events, now) : empty('Nothing has happened yet', 'Failovers, drains, rollouts and drills will appear here.'))),
    panel({ title: 'Services', note: 'The most urgent first', aside: el('a', { href: '#/services' }, 'All services') },
      services.total ? portTable(services.urgent) : noServices()),
  ];
}

const card = ({ topic, tone, title, detail, href }) =>
  el('a.answer', { class: tone, href, 'data-topic': topic }, el('h2', topic), el('p.title', icon(tone), el('span', title)), el('p.detail', withCode(detail)));

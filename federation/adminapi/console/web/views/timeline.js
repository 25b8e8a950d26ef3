// Failovers, verdicts, drains, rollouts, holds and drills, the newest first.
import { get, path } from '../api.js';
import { el } from '../dom.js';
import { eventList } from '../parts/events.js';
import { choices, empty, heading, loading } from '../parts/layout.js';
import { link } from '../route.js';

const kinds = { '': 'All', failover: 'Failovers', cluster: 'Clusters', drain: 'Drains', rollout: 'Rollouts', hold: 'Holds', drill: 'Drills' };

export const load = ({ query: { kind = '' } }) => get(path`api/timeline?kind=${kind}`);

export function render({ overview, route: { query: { kind = '' } }, data }) {
  return [
    heading({
      title: 'Timeline',
      detail: `What ${overview.replica} has seen since it began to lead, and the drills that the policy store remembers.`,
      aside: choices('Kind of event', Object.entries(kinds).map(([key, label]) => ({ label, href: link(['timeline'], { kind: key }), current: key === kind }))),
    }),
    el('section.panel.timeline', !data ? loading() : data.length ? eventList(data, overview.now) : empty(kind ? 'No event of this kind' : 'Nothing has happened yet', 'New events appear here by themselves.')),
  ];
}

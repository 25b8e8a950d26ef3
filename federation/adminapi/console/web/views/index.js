// Which view a route shows.
import { el } from '../dom.js';
import { empty } from '../parts/layout.js';
import * as drills from './drills.js';
import * as latency from './latency.js';
import * as map from './map.js';
import * as overview from './overview.js';
import * as regions from './region.js';
import * as service from './service.js';
import * as services from './services.js';
import * as timeline from './timeline.js';
import * as whatif from './whatif.js';

const views = new Map(Object.entries({ '': overview, regions, latency, services, timeline, drills, whatif, map }));

const missing = { render: () => empty('There is no such view', null, el('a.button', { href: '#/' }, 'Go to the overview')) };

export function viewOf({ view, args }) {
  if (view === 'services' && args.length >= 2) return service;
  return views.get(view) ?? missing;
}

// What the loss of a region would do, as `causewayctl simulate` predicts it.
import { post } from '../api.js';
import { el } from '../dom.js';
import { age, ago, count, ms, names, percent, plural, sentence, unknown } from '../format.js';
import { bar, choices, empty, heading, muted, panel, table } from '../parts/layout.js';
import { badge, icon } from '../parts/status.js';
import { link, serviceLink } from '../route.js';

const maxRows = 100;

// A simulation of a large federation takes the operator seconds.
export const loadOnce = true;

// The operator computes one simulation at a time, so a click on the next region waits its turn.
let previous = Promise.resolve();

export async function load({ args: [region] }, { regions }) {
  if (!regions.some(({ name }) => name === region)) return null;
  previous = previous.catch(() => {}).then(() => post('v1/simulate', { lose: [`region=${region}`] }));
  const [simulation] = await previous;
  const regionOf = new Map(regions.flatMap(({ name, clusters }) => clusters.map((cluster) => [cluster.name, name])));
  const roots = new Map(simulation.calls?.breaksThrough?.map(({ service, root }) => [service, root]));
  const impacts = simulation.services.map((impact) => digest(impact, regionOf, roots.get(impact.service)));
  return { impacts: impacts.sort((a, b) => b.rank - a.rank), calls: simulation.calls, computedAt: performance.now() };
}

/** Sums up one port's impact over its callers, each of which is taken to send the same amount. */
function digest({ service, port, protocol, callers, targets, broken, unjudged, headroom, standbys, proof, httpRoutes, failedDestinations }, regionOf, root) {
  const gains = new Map();
  for (const { before, after } of callers) {
    for (const [cluster, share] of Object.entries(after)) {
      const gain = (share - (before[cluster] ?? 0)) / callers.length;
      if (gain > 0) gains.set(regionOf.get(cluster), (gains.get(regionOf.get(cluster)) ?? 0) + gain);
    }
  }
  const dark = callers.filter((caller) => caller.dark).map(({ cluster }) => cluster);
  const [rank, state, note] = [
    dark.length && [7, ['bad', 'Unserved'], `no cluster is left to serve ${names(dark)}${callers.some(({ forbidden }) => forbidden) ? '; a residency rule forbids the others' : ''}`],
    root && [6.5, ['bad', 'Loses a dependency'], `it depends on ${root}, which would be unserved`],
    broken.length > (failedDestinations?.length ?? 0) && [6, ['bad', 'Misses objectives'], broken[0]],
    proof && !proof.passed && [5, ['bad', 'Drill failed'], `see the drill ${proof.drill}`],
    failedDestinations && [6, ['bad', 'Standby fails'], failedDestinations[0].text],
    callers.some(({ shed }) => shed) && [4, ['warn', 'Sheds load'], 'the remaining clusters lack capacity'],
    headroom?.startsWith('Over') && [3, ['warn', 'Over capacity'], targets.filter(({ pods, podsNeeded }) => podsNeeded > pods).map(({ cluster, pods, podsNeeded }) => `${cluster} needs ${podsNeeded} pods and has ${pods}`).join(', ')],
    unjudged && [2, ['warn', 'Capacity unknown'], `no load is known of ${names(unjudged)}: annotate the export with endpoint-connections`],
    gains.size && [1, ['good', 'Fails over']],
    [0, ['none', 'Unaffected']],
  ].find(Boolean);
  const loads = targets.map(({ withUsers }) => withUsers).filter((load) => load !== undefined);
  const perPod = Math.max(0, ...targets.map((target) => target.perPod ?? 0));
  return { service, port: protocol ? `${port}/${protocol}` : port, rank, state, note, httpRoutes, gains, headroom, standbys, proof, perPod, peak: loads.length ? Math.max(...loads) : null };
}

export function render({ overview, route: { args: [region] }, data, loading, reload }) {
  const picker = choices('Region to lose', overview.regions.map(({ name }) => ({ label: name, href: link(['whatif', name]), current: name === region })));
  if (!data) {
    const known = overview.regions.some(({ name }) => name === region);
    return [
      heading({ above: 'What if', title: known ? `If ${region} is lost…` : 'What if a region is lost?', detail: 'A prediction by the code that routes. Nothing is changed.' }),
      picker,
      el('section.panel', known ? empty('Simulating…', 'A large federation takes a few seconds.') : empty(region ? `No member is in the region ${region}` : 'Choose a region', 'You will see which services fail over, where to, and which would be left unserved.')),
    ];
  }
  const { impacts, calls, computedAt } = data;
  return [
    heading({
      above: 'What if', ...verdict(region, impacts), detail: `${unknowns(impacts)}Predicted ${age(performance.now() - computedAt)} ago by the code that routes, from what ${overview.cluster} knew then. Nothing is changed.`,
      aside: el('button.button', { onClick: reload, 'aria-busy': loading }, loading ? 'Simulating…' : 'Simulate again'),
    }),
    picker,
    impacts.length ? [el('div.halves', outcomes(impacts), takers(impacts)), dependencies(calls), services(impacts, overview.now)] : el('section.panel', empty(`${region} exports no service`, 'Only its own clients would be affected.')),
  ];
}

function verdict(region, impacts) {
  const [{ state: [tone, word] = ['none'] } = {}] = impacts;
  const n = new Set(impacts.filter(({ state }) => state[1] === word).map(({ service }) => service)).size;
  const outcome = {
    Unserved: plural(n, 'service is unserved', 'services are unserved'),
    'Loses a dependency': plural(n, 'service loses a dependency', 'services lose a dependency'),
    'Misses objectives': plural(n, 'service misses its objectives', 'services miss their objectives'),
    'Drill failed': plural(n, 'service relies on a failover that failed its last drill', 'services rely on failovers that failed their last drills'),
    'Over capacity': plural(n, 'service is over capacity', 'services are over capacity'),
    'Sheds load': plural(n, 'service sheds load', 'services shed load'),
    'Capacity unknown': `${plural(n, 'service fails', 'services fail')} over to clusters of unknown capacity`,
    'Fails over': `${plural(n, 'service fails', 'services fail')} over and none is left unserved`,
  }[word] ?? 'no traffic moves';
  const unsure = impacts.some(({ headroom, proof }) => headroom === 'Unknown' || !proves(proof));
  return { tone: { good: unsure ? 'info' : 'good', none: unsure ? 'info' : 'good' }[tone] ?? tone, title: `If ${region} is lost, ${outcome}.` };
}

function outcomes(impacts) {
  const groups = [...Map.groupBy(impacts, ({ rank }) => rank).values()];
  return panel({ title: 'Outcomes', note: `Of ${plural(impacts.length, 'service port')} that the region exports` },
    el('ol.bars', groups.map((group) => el('li', el('span', icon(group[0].state[0]), group[0].state[1]), bar(group.length / impacts.length, 'step'), el('b', count(group.length))))));
}

function takers(impacts) {
  const totals = new Map();
  for (const { gains } of impacts) for (const [region, gain] of gains) totals.set(region, (totals.get(region) ?? 0) + gain);
  const sum = [...totals.values()].reduce((a, b) => a + b, 0);
  return panel({ title: 'Who takes over', name: 'takers', note: 'Share of the traffic that moves, if all clusters call all services equally' },
    sum ? el('ol.bars', largestFirst(totals).slice(0, 6).map(([region, gain]) => el('li', el('span', region), bar(gain / sum, 'actual'), el('b', percent(gain / sum))))) : empty('No traffic moves'));
}

function dependencies({ breaksThrough = [], pulledApart = [] } = {}) {
  const rows = [
    ...breaksThrough.map(({ service, through = [], root }) => ({ service, state: ['bad', 'Loses a dependency'], note: [service, ...through, root].join(' → ') })),
    ...pulledApart.map(({ caller, service, from, to, addedMs, perRequest }) => ({
      service: caller, state: ['warn', 'Pulled apart'],
      note: `From ${from} to ${service} in ${to}: ${ms(addedMs)} more for each call${perRequest >= 1.5 ? `, ${Math.round(perRequest)} times a request` : ''}`,
    })),
  ];
  return rows.length > 0 && panel({ title: 'Calls between services', name: 'dependencies', note: 'As gateways have seen them in the last half hour' },
    table([
      { label: 'Service', cell: ({ service }) => el('a.name', { href: link(['map'], { around: service }) }, service) },
      { label: 'Outcome', cell: ({ state }) => badge(state) },
      { label: 'Why', cell: ({ note }) => el('span.wrap', muted(note)) },
    ], rows.slice(0, maxRows)));
}

const largestFirst = (shares) => [...shares].sort((a, b) => b[1] - a[1]);

const proves = (proof) => proof?.passed && proof.evidence !== 'only connections';

function unknowns(impacts) {
  const [capacity, unproven] = [impacts.filter(({ headroom }) => headroom === 'Unknown').length, impacts.filter(({ proof }) => !proves(proof)).length];
  return (capacity ? `The capacity of ${plural(capacity, 'port')} is unknown. ` : '') + (unproven ? `No drill has proved ${plural(unproven, 'port')}. ` : '');
}

function room({ headroom, peak, perPod }) {
  if (!headroom) return unknown;
  if (headroom === 'Unknown') return [badge(['none', 'Unknown']), perPod > 0 && el('span.instead', `${perPod.toFixed(1)}× today’s busiest pod`)];
  return [badge(headroom === 'Enough' ? ['good', 'Yes'] : ['warn', 'No']), peak !== null && el('span.instead', `${percent(peak)} full`)];
}

function lastDrill(proof, now) {
  if (!proof) return muted('Never');
  const state = proof.passed ? [proves(proof) ? 'good' : 'none', sentence(proof.evidence)] : ['bad', 'Failed'];
  return [el('a', { href: link(['drills', proof.drill]) }, badge(state)), el('span.instead', ago(proof.at, now), proof.checksOnly && ', without a fault')];
}

const services = (impacts, now) =>
  panel({ title: 'Services', name: 'readiness', note: 'The worst first. Room includes the lost region’s users' },
    table([
      { label: 'Service', cell: ({ service, port }) => el('a.name', { href: serviceLink(service) }, service, muted(`:${port}`)) },
      { label: 'Outcome', cell: ({ state }) => badge(state) },
      { label: 'Standby', cell: ({ standbys }) => names(standbys ?? []) || 'None' },
      { label: 'Has room', cell: room },
      { label: 'Last drill', cell: ({ proof }) => lastDrill(proof, now) },
      { label: 'Why', cell: ({ note, httpRoutes }) => el('span.wrap', muted(sentence(note)), httpRoutes && el('span.instead', `For this import alone, without ${names(httpRoutes)}`)) },
    ], impacts.slice(0, maxRows)),
    impacts.length > maxRows && el('p.more', `The first ${maxRows} of ${count(impacts.length)}. All are in `, el('code', 'causewayctl simulate'), '.'));

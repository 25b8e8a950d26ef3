// What the loss of a region would do, as `causewayctl simulate` predicts it.
import { path, post } from '../api.js';
import { el } from '../dom.js';
import { age, ago, count, names, percent, plural, unknown } from '../format.js';
import { bar, choices, empty, heading, muted, panel, table, withCode } from '../parts/layout.js';
import { portName } from '../parts/ports.js';
import { badge, icon } from '../parts/status.js';
import { link, serviceLink } from '../route.js';

// A simulation of a large federation takes the operator seconds.
export const loadOnce = true;

// The operator computes one simulation at a time, so a click on the next region waits its turn.
let previous = Promise.resolve();

export async function load({ args: [region] }, { regions }) {
  if (!regions.some(({ name }) => name === region)) return null;
  previous = previous.catch(() => {}).then(() => post(path`api/whatif/${region}`));
  return { ...(await previous), computedAt: performance.now() };
}

export function render({ overview, route: { args: [region] }, data, loading, reload }) {
  const picker = choices('Region to lose', overview.regions.map(({ name }) => ({ label: name, href: link(['whatif', name]), current: name === region })));
  if (!data) {
    const known = overview.regions.some(({ name }) => name === region);
    return [
      heading({ above: 'What if', title: known ? `If ${region} is lost…` : 'What if a region is lost?', detail: 'This is only a prediction. Nothing is changed.' }),
      picker,
      el('section.panel', known ? empty('Simulating…', 'A large federation takes a few seconds.') : empty(region ? `No member is in the region ${region}` : 'Choose a region', 'You will see which services fail over, where to, and which would be left unserved.')),
    ];
  }
  const { tone, headline, caveats, total, computedAt } = data;
  return [
    heading({
      above: 'What if', tone, title: headline,
      detail: [...caveats, `Predicted ${age(performance.now() - computedAt)} ago from what ${overview.cluster} knew then. Nothing is changed.`].join(' '),
      aside: el('button.button', { onClick: reload, 'aria-busy': loading }, loading ? 'Simulating…' : 'Simulate again'),
    }),
    picker,
    total ? [el('div.halves', outcomes(data), takers(data)), dependencies(data), services(data, overview.now)] : el('section.panel', empty(`${region} exports no service`, 'Only its own clients would be affected.')),
  ];
}

const outcomes = ({ total, outcomes }) =>
  panel({ title: 'Outcomes', note: `Of ${plural(total, 'affected service port')}` },
    el('ol.bars', outcomes.map(({ label, count: n }) => el('li', el('span', icon(label.tone), label.text), bar(n / total, 'step'), el('b', count(n))))));

const takers = ({ takeovers }) =>
  panel({ title: 'Who takes over', name: 'takers', note: 'Share of the traffic that moves, if all clusters call all services equally' },
    takeovers.length ? el('ol.bars', takeovers.map(({ region, share }) => el('li', el('span', region), bar(share, 'actual'), el('b', percent(share))))) : empty('Nobody'));

const dependencies = ({ calls }) =>
  calls.length > 0 && panel({ title: 'Calls between services', name: 'dependencies', note: 'As gateways have seen them in the last half hour' },
    table([
      { label: 'Service', cell: ({ service }) => el('a.name', { href: serviceLink(service) }, service) },
      { label: 'Outcome', cell: ({ label }) => badge(label) },
      { label: 'Why', wide: true, cell: ({ why }) => el('span.wrap', muted(why)) },
    ], calls));

function lastDrill({ drill, proof }, now) {
  if (!proof) return muted('Never');
  return [el('a', { href: link(['drills', proof.drill]) }, badge(drill)), el('span.instead', ago(proof.at, now), proof.checksOnly && ', without a fault')];
}

const services = ({ total, ports }, now) =>
  panel({ title: 'Services', name: 'readiness', note: 'The worst first. Capacity is judged as if the lost region’s users came to the other regions' },
    table([
      { label: 'Service', cell: portName },
      { label: 'Outcome', cell: ({ label }) => badge(label) },
      { label: 'Standby', cell: ({ standby }) => el('span.fold', standby) },
      { label: 'Capacity', cell: ({ capacity, load }) => (capacity ? [badge(capacity), load && el('span.instead.fold', load)] : unknown) },
      { label: 'Last drill', cell: (port) => lastDrill(port, now) },
      { label: 'Why', wide: true, cell: ({ why, next, httpRoutes }) => el('span.wrap', muted(why, ' ', withCode(next)), httpRoutes && el('span.instead', `For this import alone, without ${names(httpRoutes)}`)) },
    ], ports),
    total > ports.length && el('p.more', `The first ${ports.length} of ${count(total)}. All are in `, el('code', 'causewayctl simulate'), '.'));

// One service: where its traffic goes, intended beside actual, and each rule behind that.
import { get, path } from '../api.js';
import { el } from '../dom.js';
import { age, count, exactPercent, ms, number, percent, plural, rate, unknown } from '../format.js';
import { cause, split } from '../parts/cause.js';
import { bar, command, empty, figures, heading, loading, muted, panel, table, withCode } from '../parts/layout.js';
import { requestColumns } from '../parts/ports.js';
import { badge, icon, labelOf } from '../parts/status.js';
import { link, serviceLink } from '../route.js';

// A service that all clusters export has hundreds of candidates.
const maxCandidates = 24;
const noRequests = { perSecond: 0 };

export async function load({ args: [namespace, name] }) {
  const ports = await get(path`api/services/${namespace}/${name}`);
  if (ports.length) return { ports };
  // Without an import the operator may still know that access is denied, or may not know the name at all.
  const service = `${namespace}/${name}`;
  return { ports, decisions: await get(path`v1/explain?service=${service}`).catch(() => []), absent: await get(path`v1/import?service=${service}`).catch(() => ({})) };
}

export function render({ overview, route: { args }, data }) {
  if (!data) return loading();
  if (!data.ports.length) {
    const denied = data.decisions.find(({ accessDenied }) => accessDenied);
    if (denied) return accessDenied(denied);
    const why = [data.absent.finding, data.absent.next, 'To see the imports:'].filter(Boolean).join(' ');
    return empty(`${args.join('/')} has no route in ${overview.cluster}`, withCode(why), command('kubectl get serviceimports -A'));
  }
  return data.ports.map((port) => {
    const decision = port.explained;
    return decision && el('article.port', { key: `${port.service}:${port.port}` }, summary(port, decision), split(port, decision.diagnosis), httpRules(decision), targets(port, decision), reasons(port, decision));
  });
}

function accessDenied({ service, from, candidates }) {
  const exporters = candidates.map(({ cluster }) => cluster).join(', ');
  return empty(`${from} may not call ${service}`,
    `The access rules of its exporters (${exporters}) allow no caller of this cluster, so it is not imported. To see the rules, run this in an exporting cluster:`,
    command(`kubectl get accesspolicies -n ${service.split('/')[0]} -o yaml`));
}

function summary(port, decision) {
  const { service, headline, ramp, notes, requests, objectives, drift } = port;
  const promised = [objectives.availability && `${exactPercent(objectives.availability)} served`, objectives.latencyMs && `p99 ≤ ${ms(objectives.latencyMs)}`].filter(Boolean).join(', ');
  return [
    heading({
      above: el('a', { href: '#/services' }, 'Services'), tone: port.tone,
      title: [service, muted(`:${port.port}`), ` ${headline}`], detail: ramp,
      aside: el('a.button', { href: link(['map'], { around: service }) }, 'Map of its calls'),
    }),
    cause(decision.diagnosis, port.tone),
    el('p.notes', withCode(notes.join(' '))),
    el('section.panel', figures([
      { label: 'Requests', value: rate(requests.perSecond), note: `from ${decision.from}, last 10 s` },
      { label: 'Errors', value: requests.perSecond ? percent(requests.errors) : unknown, note: statusClasses(requests) },
      requests.left > 0 && { label: 'Cancelled', value: count(requests.left), note: 'by callers, before a response' },
      requests.denied > 0 && { label: 'Denied', value: percent(requests.denied), note: 'by an AccessPolicy' },
      { label: 'p99', value: ms(requests.p99Ms), note: `p50 ${ms(requests.p50Ms)}` },
      { label: 'Drift', value: drift === null ? unknown : percent(drift), note: 'goes elsewhere than intended' },
      { label: 'Objectives', value: objectives.label.text, tone: objectives.label.tone, note: promised },
      objectives.label.tone !== 'none' && { label: 'Budget burn', value: `${number(objectives.burn5m)}×`, note: `in 5 min; ${number(objectives.burn1h)}× in 1 h` },
    ])),
  ];
}

function httpRules({ httpRules: rules }) {
  if (!rules) return null;
  const shares = (backends = []) => backends.filter(({ share }) => share).map(({ backend, share, invalid }) => (invalid
    ? el('span.wrap', badge({ tone: 'bad', text: `${percent(share)} get status 500` }), el('span.instead', invalid))
    : el('span.wrap', el('a.name', { href: serviceLink(backend.split(':')[0]) }, backend), muted(` ${percent(share)} `))));
  const action = ({ invalid, redirect, backends }) => {
    if (redirect) return `A redirect with status ${redirect}`;
    const targets = invalid ? [] : shares(backends);
    return targets.length ? targets : el('span.wrap', badge({ tone: 'bad', text: 'Status 500' }), el('span.instead', invalid ?? 'No backend has a weight'));
  };
  return panel({ title: 'Routes', name: 'routes', note: 'The first rule that matches picks an import. All else on this page is about this import alone' },
    table([
      { label: 'Rule', cell: ({ name }) => name },
      { label: 'Matches', wide: true, cell: ({ match }) => el('span.wrap', capital(match)) },
      { label: 'Goes to', wide: true, cell: action },
      { label: 'Copies', wide: true, cell: ({ mirrors }) => shares(mirrors) },
    ], rules.map((rule, place) => ({ ...rule, place })), ({ place }) => String(place)));
}

function targets(port, { candidates }) {
  const rows = candidates.map((candidate) => ({ intended: candidate.share, actual: 0, requests: noRequests, ...candidate, ...port.targets?.find(({ cluster }) => cluster === candidate.cluster) }));
  const shown = notable(rows, port).sort((a, b) => b.intended - a.intended);
  const share = (kind, value) => el('span.share', el('i', kind), bar(value ?? 0, kind), el('b', value === null ? unknown : percent(value)));
  return panel({ title: 'Where it goes', name: 'targets', note: 'Exporting clusters, the largest share first' },
    table([
      { label: 'Cluster', cell: ({ cluster, region }) => el('a.name', { href: link(['regions', region]) }, cluster) },
      { label: 'State', cell: ({ cluster }) => badge(labelOf(port.labels, cluster)) },
      { label: 'Share', wide: true, cell: ({ intended, actual }) => [share('intended', intended), share('actual', port.requests.perSecond ? actual : null)] },
      { label: 'Ready', numeric: true, cell: ({ healthKnown, ready, total }) => (healthKnown ? `${ready} of ${total}` : unknown) },
      { label: 'Round trip', numeric: true, cell: ({ rttMs }) => ms(rttMs) },
      ...requestColumns,
    ], shown, ({ cluster }) => cluster),
    rows.length > shown.length && el('p.more', `And ${plural(rows.length - shown.length, 'more cluster')} without traffic. All are in `, el('code', `causewayctl explain ${port.service}`), '.'));
}

const notable = (candidates, { from }) => candidates.filter(({ cluster, share, actual }, i) => i < maxCandidates || share || actual || cluster === from?.cluster);

function reasons(port, { candidates }) {
  return panel({ title: 'Why', name: 'reasons', note: 'Each rule that a cluster went through, and what would change the outcome' },
    notable(candidates, port).map((candidate) => {
      const steps = candidate.steps ?? [];
      const decisive = steps.find(({ outcome }) => outcome !== 'passed') ?? steps.find(({ rule }) => rule === 'spill');
      const open = candidate.cluster === (port.from ?? port.to).cluster;
      const { tone } = labelOf(port.labels, candidate.cluster);
      return el('details', { key: candidate.cluster, open },
        el('summary', icon(tone), el('b', candidate.cluster), muted(withCode(decisive?.value))),
        table(stepColumns(tone), steps, ({ rule }) => rule));
    }));
}

/** Only for texts that begin with a fixed word. Others may begin with a name, which keeps its case. */
const capital = (word) => word.replace(/^[a-z](?![A-Z])/, (letter) => letter.toUpperCase());

const stepColumns = (tone) => [
  { label: 'Rule', cell: ({ rule }) => capital(rule) },
  { label: 'Outcome', cell: ({ outcome }) => badge({ tone: outcome === 'passed' ? 'good' : tone, text: capital(outcome) }) },
  { label: 'What it saw', wide: true, cell: ({ value, instead }) => el('span.wrap', withCode(value), instead && el('span.instead', 'Changes when ', withCode(instead))) },
  { label: 'Source', cell: ({ origin }) => el('span.fold', muted(origin)) },
  { label: 'Age', numeric: true, cell: ({ ageMs }) => muted(ageMs === null ? '' : age(ageMs)) },
];

/** The share of each class among the HTTP responses, such as "2xx 60 %, 4xx 40 %". */
function statusClasses({ statuses = [] }) {
  const all = statuses.reduce((sum, n) => sum + n, 0);
  return statuses.flatMap((n, i) => (n ? [`${i + 2}xx ${percent(n / all)}`] : [])).join(', ');
}

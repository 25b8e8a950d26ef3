// The drills of the federation, and the report of one's last run.
import { get, path } from '../api.js';
import { el } from '../dom.js';
import { age, ago, count, dateTime, exactPercent, ms, percent, unknown, words } from '../format.js';
import { bar, choices, command, empty, figures, heading, loading, muted, panel, table } from '../parts/layout.js';
import { plot } from '../parts/plot.js';
import { portName } from '../parts/ports.js';
import { badge, icon, labelOf } from '../parts/status.js';
import { link } from '../route.js';

// A report is the policy store's record: durations are nanoseconds, and names are structures.
const duration = (ns) => ms(ns / 1e6);
const serviceName = ({ Namespace, Name }) => Name && `${Namespace}/${Name}`;

export async function load({ args }) {
  const drills = await get('api/drills');
  const name = args[0] || drills[0]?.name;
  return { drills, name, report: name && (await get(path`api/drills/${name}`)) };
}

export function render({ overview, data }) {
  if (!data) return loading();
  const { drills, name, report } = data;
  return [
    drills.length > 1 && choices('Drill', drills.map((drill) => ({ label: [icon(drill.label.tone), drill.name], href: link(['drills', drill.name]), current: drill.name === name }))),
    report ? reportOf(name, report, overview.now) : empty(name ? `The drill ${name} has not run` : 'No drill has run yet',
      'A drill makes a region, a cluster or a link fail on purpose, and measures how long clients notice it.', command('causewayctl drill run -f drill.yaml')),
  ];
}

function reportOf(name, report, now) {
  const { spec, label, message, began, coordinator } = report;
  const readings = report.readings ?? [];
  return [
    heading({
      tone: label.tone, title: `Drill ${name}: ${label.text.toLowerCase()}`, detail: message,
      above: `${spec.checksOnly ? 'Checks of the standbys for' : `${words(spec.fault.kind)} for ${age(spec.duration / 1e6)} in`} ${target(spec.target)} · ${dateTime(began)}, ${ago(began, now)} · coordinated by ${coordinator}`,
    }),
    readings.length > 0 && !spec.checksOnly && [
      el('section.panel', results(report)),
      el('div.halves',
        panel({ title: `How long ${report.unit} took`, note: 'Share of them, by the upper end of each bucket' }, histogram(readings)),
        milestones(readings, spec.objectives.recovery)),
      panel({ title: 'Measurements', note: 'Times count from the start of the fault, on each client gateway’s own clock' }, table(readingColumns, readings)),
      panel({ title: `The drill’s own ${report.unit}`, name: 'probes' }, table(probeColumns, readings)),
    ],
    report.takeovers && panel({ title: 'Clusters that took over' }, table(loadColumns, report.takeovers)),
    report.answers && panel({ title: 'What real callers got', name: 'responses' }, table(answerColumns, report.answers)),
    report.checks && panel({ title: 'Checks', name: 'checks' }, table(checkColumns, report.checks)),
    report.history?.length > 0 && panel({ title: 'Earlier runs' }, table(historyColumns(report), report.history)),
  ];
}

function target({ region, cluster, zone, gateway, from, to, controlPlane, service }) {
  const place = region ? `region ${region}` : cluster ? `cluster ${cluster}` : `link ${from} → ${to}`;
  return [place, zone ? `zone ${zone}` : gateway, controlPlane && words(controlPlane), serviceName(service)].filter(Boolean).join(', ');
}

const recoveryOf = ({ recovery, notRecovered }) => (notRecovered ? `not recovered: ${notRecovered}` : duration(recovery));

// The operator sums up the run, because the report may have only some of its readings.
function results({ spec: { objectives }, sum, unit }) {
  const against = (objective, limit) => (sum.missed?.includes(objective)
    ? { tone: 'bad', note: limit ? `objective missed: at most ${limit}` : 'objective missed' }
    : { note: limit ? `objective: at most ${limit}` : 'no objective' });
  return figures([
    { label: 'Recovery', value: recoveryOf(sum), ...against('recoveryTime', objectives.recovery && duration(objectives.recovery)) },
    { label: `Failed ${unit.replace('new ', '')}`, value: `${count(sum.failed)} of ${count(sum.connections)}`, ...against('maxErrorRate', objectives.errors.Known && exactPercent(objectives.errors.PerMille / 1000)) },
    { label: 'p99 after recovery', value: duration(sum.latency), ...against('latency', objectives.latency && duration(objectives.latency)) },
    { label: 'Failback', value: duration(sum.failback), note: 'from the end of the fault' },
  ]);
}

function milestones(readings, objective) {
  const steady = (reading) => reading.steady || Infinity;
  const slowest = readings.reduce((a, b) => (steady(b) > steady(a) ? b : a));
  const steps = [
    ['Fault detected', slowest.detected], ['First success', slowest.firstSuccess], ['Gateway decided', slowest.decided],
    ['Route table changed', slowest.active], ['Recovered', slowest.steady],
  ].filter(([, ns]) => ns).sort((a, b) => a[1] - b[1]);
  const longest = Math.max(objective, ...steps.map(([, ns]) => ns));
  const row = (label, ns, kind) => el('li', el('span', label), bar(ns / longest, kind), el('b', duration(ns)));
  return panel({ title: 'From fault to recovery', note: `The slowest: clients in ${slowest.client} of ${serviceName(slowest.service.Service)}` },
    steps.length
      ? el('ol.bars', steps.map(([label, ns]) => row(label, ns, label === 'Recovered' ? 'actual' : 'step')), objective > 0 && row('Objective', objective, 'intended'))
      : empty('No times', 'They appear once these clients have noticed the fault.'));
}

function histogram(readings) {
  const buckets = Math.max(...readings.flatMap(({ before, during }) => [before, during].map((counts) => (counts?.findLastIndex(Boolean) ?? 0) + 2)), 8);
  const indices = Array.from({ length: buckets }, (_, i) => i);
  const shares = (field) => {
    const counts = indices.map((i) => readings.reduce((sum, reading) => sum + (reading[field]?.[i] ?? 0), 0));
    const total = counts.reduce((a, b) => a + b);
    return counts.map((n) => (n ? n / total : null));
  };
  return plot({ id: 'histogram', label: 'Connection times before and during the fault', height: 210, data: [indices, shares('before'), shares('during')], options: histogramChart });
}

function histogramChart({ uPlot, color, axis }) {
  const bucket = (i) => (i < 10 ? `${2 ** i} ms` : `${2 ** (i - 10)} s`);
  const bars = (align) => ({ paths: uPlot.paths.bars({ size: [0.38, 40], align }), points: { show: false }, value: (_, v) => (v == null ? '' : percent(v)) });
  return {
    scales: { x: { time: false, range: (_, min, max) => [min - 0.5, max + 0.5] }, y: { range: [0, 1] } },
    axes: [
      { ...axis, grid: { show: false }, size: 30, space: 56, incrs: [1, 2, 4], values: (_, ticks) => ticks.map(bucket) },
      { ...axis, size: 46, values: (_, ticks) => ticks.map(percent) },
    ],
    series: [
      { label: '', value: (_, i) => (i == null ? '' : `Up to ${bucket(i)}`) },
      { ...bars(-1), label: 'Before the fault', stroke: color('muted'), fill: color('line'), width: 1 },
      { ...bars(1), label: 'During it', stroke: color('accent'), fill: color('accent'), width: 1 },
    ],
  };
}

const timeColumn = (label, field) => ({ label, numeric: true, cell: (row) => duration(row[field]) });
const countColumn = (label, field) => ({ label, numeric: true, cell: (row) => count(row[field]) });
const textColumn = (label, field, wide) => ({ label, wide, cell: (row) => el('span.fold', row[field]) });
const labelColumn = (label) => ({ label, cell: (row) => badge(row.label) });
const serviceColumn = { label: 'Service', cell: portName };

const readingNames = [
  textColumn('Clients in', 'client'),
  { label: 'Service', cell: ({ service }) => portName({ service: serviceName(service.Service), port: service.Port }) },
];

const readingColumns = [
  ...readingNames,
  { label: 'Served by', cell: ({ from, to }) => (from === to ? from : `${from || unknown} → ${to || unknown}`) },
  timeColumn('Detected', 'detected'),
  timeColumn('Gateway decided', 'decided'),
  timeColumn('Routes changed', 'active'),
  timeColumn('First success', 'firstSuccess'),
  timeColumn('Recovered', 'steady'),
  timeColumn('Failback', 'failback'),
];

const probeColumns = [
  ...readingNames,
  countColumn('During the fault', 'connections'),
  countColumn('Failed', 'failed'),
  countColumn('Slow', 'slow'),
  timeColumn('Longest stall', 'stall'),
  timeColumn('p99 after recovery', 'latency'),
  countColumn('Failed in the failback', 'failbackFailed'),
];

const loadColumns = [textColumn('Cluster', 'cluster'), serviceColumn, labelColumn('Peak load')];

const answerColumns = [
  { label: 'When', cell: ({ label }) => label.text },
  textColumn('Clients in', 'client'), serviceColumn, textColumn('Served by', 'cluster'), textColumn('Calls', 'detail', true),
  { label: 'p50 within', numeric: true, cell: ({ p50Ms }) => ms(p50Ms) },
  { label: 'p99 within', numeric: true, cell: ({ p99Ms }) => ms(p99Ms) },
];

const checkColumns = [serviceColumn, labelColumn('Result'), textColumn('Standby', 'cluster'), textColumn('Sent from', 'client'), textColumn('Request', 'request', true), textColumn('Finding', 'detail', true)];

function historyColumns({ history, labels }) {
  const longest = Math.max(1, ...history.map(({ recovery }) => recovery));
  return [
    { label: 'Started', cell: ({ began }) => dateTime(began) },
    { label: 'Outcome', cell: ({ phase, reason }) => [badge(labelOf(labels, phase)), muted(` ${words(reason)}`)] },
    { label: 'Recovery', wide: true, cell: (run) => (run.notRecovered ? recoveryOf(run) : el('span.share', bar(run.recovery / longest, 'actual'), el('b', recoveryOf(run)))) },
    { label: 'Failed', numeric: true, cell: ({ failed, connections }) => `${count(failed)} of ${count(connections)}` },
  ];
}

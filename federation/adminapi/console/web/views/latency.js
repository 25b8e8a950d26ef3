// The region × region matrix, and the last hour of one pair.
import { get, path } from '../api.js';
import { el } from '../dom.js';
import { age, ms, number, percent, plural, unknown } from '../format.js';
import { choices, empty, figures, heading, loading, panel, table } from '../parts/layout.js';
import { plot } from '../parts/plot.js';
import { requestColumns } from '../parts/ports.js';
import { badge, icon, labelOf } from '../parts/status.js';
import { link } from '../route.js';

// With more regions the chart no longer fits beside the matrix; a cell has room for one figure only.
const maxBeside = 3;
const maxDetailed = 6;
// The chart shows at least this much time, however short the history is.
const minSpanSeconds = 120;

const measures = {
  now: { label: 'Now', unit: 'Latest round trip in ms', value: (pair) => pair.rttMs, text: (value) => (value ? number(value) : unknown) },
  p50: { label: 'p50', unit: 'p50 round trip in ms', value: (pair) => pair.p50Ms, text: (value) => (value ? number(value) : unknown) },
  p99: { label: 'p99', unit: 'p99 round trip in ms', value: (pair) => pair.p99Ms, text: (value) => (value ? number(value) : unknown) },
  loss: { label: 'Loss', unit: 'Retransmitted segments in %', value: (pair) => pair.loss * 100, text: number },
  age: { label: 'Age', unit: 'Age of the last report in s', value: (pair) => pair.ageMs / 1000, text: (value) => String(Math.round(value)) },
};

export async function load({ args }, overview) {
  const worst = overview.troubledPairs ? overview.pairs[0] : overview.regions.find(({ own, pair }) => !own && pair)?.pair;
  const [from, to] = args[1] ? args : [worst?.from, worst?.to];
  const [matrix, history] = await Promise.all([get('v1/latency'), from && get(path`v1/latency/history?from=${from}&to=${to}`)]);
  for (const pair of matrix.pairs) pair.label = labelOf(overview.pairLabels, pair.state);
  return { matrix, history, loadedAt: Date.parse(overview.now) };
}

export function render({ overview, route, data }) {
  if (!data) return loading();
  const { matrix, history } = data;
  if (!matrix.pairs.length) return empty('No round trip is known yet', 'Gateways measure them with their heartbeats, from a few seconds after a second cluster has joined.');
  const detailed = matrix.regions.length <= maxDetailed;
  const show = Object.hasOwn(measures, route.query.show) ? route.query.show : 'now';
  const selected = matrix.pairs.find(({ from, to }) => from === history?.from && to === history?.to);
  const served = overview.regions.filter(({ requests }) => requests.perSecond);
  const omitted = matrix.omitted ? ` ${plural(matrix.omitted, 'pair is', 'pairs are')} beyond the limit and not shown.` : '';
  return [
    heading({ title: 'Latency between regions', detail: `Round trips of the gateways’ heartbeats. Percentiles cover the last ${age(matrix.windowMs)}.${omitted}` }),
    el('div.latency', { class: matrix.regions.length <= maxBeside ? 'detailed beside' : detailed ? 'detailed' : 'dense' },
      panel({
        name: 'grid', title: 'From row to column', note: detailed ? 'Latest round trip; a stronger shade is longer' : measures[show].unit,
        aside: !detailed && choices('Figure', Object.entries(measures).map(([name, { label }]) => ({ label, href: link(['latency', ...route.args], { show: name }), current: name === show }))),
      }, grid(matrix, selected, detailed, detailed ? 'now' : show), !detailed && key()),
      pairList(matrix, selected?.from ?? matrix.pairs[0].from),
      selected ? pairPanel(selected, data, detailed ? 230 : 150) : el('section.panel', empty('Choose a pair', 'Its last hour appears here.'))),
    panel({ title: `Requests from ${overview.cluster}`, note: 'By the region that served them, in the last 10 s. Percentiles are estimated from buckets; on TCP and UDP ports they are the time to connect.' },
      served.length
        ? table([{ label: 'Region', cell: ({ name }) => el('a.name', { href: link(['regions', name]) }, name) }, { label: 'Round trip', numeric: true, cell: ({ pair }) => ms(pair?.rttMs) }, ...requestColumns], served, ({ name }) => name)
        : empty('No requests', 'No client in this cluster has called an imported service in the last 10 s.')),
  ];
}

function grid({ regions, pairs }, selected, detailed, show) {
  const rows = Map.groupBy(pairs, ({ from }) => from);
  const measure = measures[show];
  const largest = Math.max(1, ...pairs.map(measure.value));
  // One cell is in the tab order; the arrow keys reach the others.
  const tabStop = selected ?? pairs[0];
  const cell = (pair) => {
    if (!pair) return el('span.cell.absent', el('span.hidden', 'no link'));
    const { tone, text: word } = pair.label;
    return el('a.cell', {
      class: pair.state.toLowerCase(), href: link(['latency', pair.from, pair.to], { show: !detailed && show }), 'data-pair': `${pair.from} ${pair.to}`,
      style: { '--heat': (measure.value(pair) / largest).toFixed(2) }, tabIndex: pair === tabStop ? 0 : -1, 'aria-current': pair === selected ? 'true' : null,
      title: `${pair.from} → ${pair.to}: ${word}`,
    }, detailed ? details(pair) : [!['OK', 'Estimated'].includes(pair.state) && icon(tone), brief(pair, measure)]);
  };
  return el('div.scroll', el('table.matrix', { onKeyDown: moveFocus },
    el('thead', el('tr', el('td'), regions.map((name) => el('th', { scope: 'col', title: name }, el('span', name))))),
    el('tbody', regions.map((from) => {
      const row = new Map(rows.get(from)?.map((pair) => [pair.to, pair]));
      return el('tr', { key: from }, el('th', { scope: 'row', title: from }, from), regions.map((to) => el('td', cell(row.get(to)))));
    }))));
}

/** A phone has no space for the matrix, and shows one of its rows as a list. */
function pairList({ pairs }, origin) {
  const rows = Map.groupBy(pairs, ({ from }) => from);
  return panel({
    name: 'origin', title: `From ${origin}`,
    aside: choices('Region to measure from', [...rows].map(([from, row]) => {
      const { to } = row.find((pair) => pair.to !== from) ?? row[0];
      return { label: from, href: link(['latency', from, to]), current: from === origin };
    })),
  }, table([
    { label: 'To', cell: ({ from, to }) => el('a.name', { href: link(['latency', from, to]) }, to) },
    { label: 'State', cell: ({ label }) => badge(label) },
    { label: 'Round trip', numeric: true, cell: ({ rttMs }) => ms(rttMs) },
    { label: 'p99', numeric: true, cell: ({ p99Ms }) => ms(p99Ms) },
  ], rows.get(origin), ({ to }) => to));
}

const key = () => el('p.more.key',
  badge({ tone: 'warn', text: 'Slow, lossy or partly down' }), badge({ tone: 'bad', text: 'Down' }), badge({ tone: 'none', text: 'Stale or unknown' }), '≈ Estimated');

function brief(pair, measure) {
  if (['Down', 'Stale', 'Unknown'].includes(pair.state) && measure !== measures.age) return el('span.hidden', pair.state);
  return `${pair.state === 'Estimated' ? '≈' : ''}${measure.text(measure.value(pair))}`;
}

function details(pair) {
  const { tone, text: word } = pair.label;
  const measured = !['Down', 'Stale', 'Unknown'].includes(pair.state);
  const fact = (label, value) => el('span', el('i', label), ' ', value);
  return [
    el('span.lead', el('b', measured ? ms(pair.rttMs) : word), tone !== 'good' && el('span.flag', icon(tone), measured && word)),
    el('span.facts',
      fact('p50', ms(pair.p50Ms)), fact('loss', pair.state === 'Estimated' || !pair.rttMs ? unknown : percent(pair.loss)),
      fact('p99', ms(pair.p99Ms)), fact('age', age(pair.ageMs))),
  ];
}

function moveFocus(event) {
  const step = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] }[event.key];
  const start = event.target.closest('td');
  if (!step || !start) return;
  event.preventDefault();
  for (let n = 1; ; n++) {
    const next = event.currentTarget.rows[start.parentElement.rowIndex + n * step[0]]?.cells[start.cellIndex + n * step[1]];
    const target = next?.querySelector('a');
    if (!next || target) return target?.focus();
  }
}

function pairPanel(pair, { history, loadedAt }, height) {
  const { points } = history;
  const times = points.map(({ ageMs }) => (loadedAt - ageMs) / 1000);
  const series = [times, points.map(({ down }) => (down ? 1 : null)), points.map(({ p99Ms }) => p99Ms || null), points.map(({ p50Ms }) => p50Ms || null), points.map(({ p50Ms, loss }) => (p50Ms ? loss : null))];
  return panel({ title: `${pair.from} → ${pair.to}`, name: 'history', note: `${plural(pair.links, 'link')}${pair.linksDown ? `, ${pair.linksDown} down` : ''} · reported ${age(pair.ageMs)} ago`, aside: badge(pair.label) },
    figures([
      { label: pair.state === 'Stale' ? 'Last' : 'Now', value: ms(pair.rttMs) },
      { label: 'Usual', value: ms(pair.usualMs) },
      { label: 'p50', value: ms(pair.p50Ms) },
      { label: 'p99', value: ms(pair.p99Ms) },
      { label: 'Loss', value: pair.rttMs ? percent(pair.loss) : unknown },
    ]),
    plot({ id: 'history', label: `Round trips from ${pair.from} to ${pair.to} in the last hour`, height, data: series, options: chart }));
}

function chart({ uPlot, color, axis }) {
  const value = (format) => (_, v) => (v == null ? '' : format(v));
  const time = (seconds, timeStyle) => new Date(seconds * 1000).toLocaleTimeString('en-GB', { timeStyle });
  const line = { points: { show: false }, value: value(ms) };
  return {
    legend: { markers: { dash: (_, i) => (i === 2 ? 'dashed' : 'solid') } },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - minSpanSeconds), max] },
      y: { range: (_, __, max) => [0, (max ?? 1) * 1.2] },
      down: { range: [0, 1] },
      loss: { range: (_, __, max) => [0, Math.max(0.1, (max ?? 0) * 3)] },
    },
    axes: [
      { ...axis, grid: { show: false }, space: 70, size: 30, incrs: [60, 120, 300, 600, 900, 1800], values: (_, ticks) => ticks.map((tick) => time(tick, 'short')) },
      { ...axis, size: 62, space: 40, values: (_, ticks) => ticks.map((tick) => (tick ? ms(tick) : '0')) },
    ],
    series: [
      { label: '', value: value((seconds) => time(seconds, 'long')) },
      { label: 'Down', scale: 'down', width: 0, fill: color('bad-line'), paths: uPlot.paths.bars({ size: [1, Infinity], align: 1 }), points: { show: false }, value: value(() => 'yes') },
      { ...line, label: 'p99', stroke: color('muted'), width: 1.25, dash: [4, 3] },
      { ...line, label: 'p50', stroke: color('accent'), width: 2 },
      { label: 'Loss', scale: 'loss', width: 0, fill: color('warn-solid'), paths: uPlot.paths.bars({ size: [1, 6], align: 1 }), points: { show: false }, value: value(percent) },
    ],
  };
}

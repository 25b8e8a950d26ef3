// Why a port's calls are slow or fail, and where their time goes.
import { el } from '../dom.js';
import { ms, unknown } from '../format.js';
import { muted, panel, table, withCode } from './layout.js';
import { plot } from './plot.js';
import { icon } from './status.js';

const parts = [['Gateways', 'gateways', 'warn-solid'], ['Link', 'link', 'accent'], ['Pod', 'pod', 'good']];
const stepSeconds = 10;
const minSpanSeconds = 300;

/** The operator's sentence, in the tone of its port. */
export function cause(diagnosis, severity) {
  if (!diagnosis) return null;
  const tone = severity === 'good' ? 'none' : severity;
  return el('section.panel.cause', { class: tone }, icon(tone), el('p', el('b', withCode(diagnosis.finding)), ' ', withCode(diagnosis.next)));
}

export function split({ service, port, history = [] }, { splits = [] } = {}) {
  if (!history.length && !splits.length) return null;
  const time = (part) => (part ? [short(part.nowMs), part.usualMs && muted(` usually ${short(part.usualMs)}`)] : unknown);
  const columns = parts.map(([label, key]) => ({ label, numeric: true, cell: (row) => time(row[key]) }));
  return panel({ title: 'Where the time goes', name: 'times', note: 'Median time of an attempt, until the response begins. A dash means unknown' },
    splits.length > 0 && table([{ label: 'Cluster', cell: ({ cluster }) => cluster }, ...columns], splits, ({ cluster }) => cluster),
    history.length > 0 && plot({ id: `${service}:${port}`, label: 'Time in the gateways, on the link and in the pod, in the last half hour', height: 200, data: series(history), options: chart }));
}

const short = (value) => (value < 1 ? '<1 ms' : ms(value));

/** A window without attempts is a gap. */
function series(history) {
  const points = history.flatMap((point, i) => (i && point.unix - history[i - 1].unix > 2 * stepSeconds ? [{ unix: point.unix - stepSeconds }, point] : [point]));
  return [points.map(({ unix }) => unix), ...parts.map(([, key]) => points.map((point) => point[`${key}Ms`] || null))];
}

function chart({ color, axis }) {
  const time = (seconds, timeStyle) => new Date(seconds * 1000).toLocaleTimeString('en-GB', { timeStyle });
  const value = (format) => (_, v) => (v == null ? '' : format(v));
  return {
    scales: { x: { range: (_, min, max) => [Math.min(min, max - minSpanSeconds), max] }, y: { range: (_, __, max) => [0, (max ?? 1) * 1.2] } },
    axes: [
      { ...axis, grid: { show: false }, space: 70, size: 30, incrs: [60, 120, 300, 600], values: (_, ticks) => ticks.map((tick) => time(tick, 'short')) },
      { ...axis, size: 62, space: 40, values: (_, ticks) => ticks.map((tick) => (tick ? ms(tick) : '0')) },
    ],
    series: [{ label: '', value: value((seconds) => time(seconds, 'long')) }, ...parts.map(([label, , stroke]) => ({ label, stroke: color(stroke), width: 2, value: value(short) }))],
  };
}

// The regions as a schematic map: this cluster's region, the others around it, and the traffic
// between them. Positions follow the regions' names, so nothing jumps when a measurement changes.
// All coordinates are percentages of the map's box.
import { el } from '../dom.js';
import { ms, plural, rate } from '../format.js';
import { link } from '../route.js';
import { icon, labelOf } from './status.js';

// Up to maxFanned other regions stand on one side; beyond maxRoomy their cards shrink to one line.
const maxFanned = 4;
const maxRoomy = 10;
const maxPips = 12;
const rowPx = { roomy: 104, compact: 40 };
const minHeightPx = 400;

export function regionMap({ regions: plain, pairs: plainPairs, pairLabels }) {
  const labelled = (pair) => pair && { ...pair, label: labelOf(pairLabels, pair.state) };
  const [regions, pairs] = [plain.map((region) => ({ ...region, pair: labelled(region.pair) })), plainPairs.map(labelled)];
  const own = regions.find((region) => region.own);
  const others = regions.filter((region) => region !== own);
  const fanned = others.length <= maxFanned;
  const compact = others.length > maxRoomy;
  const rows = fanned ? others.length : Math.ceil(others.length / 2);
  const width = fanned ? 29 : 25;
  const hub = { region: own, x: fanned && others.length ? 16 : 50, y: 50, width: fanned ? width : 22 };
  const nodes = others.map((region, i) => ({ region, width, ...position(i, others.length, rows, fanned) }));
  const busiest = Math.max(...regions.map(({ requests }) => requests.perSecond));
  const between = links(nodes, pairs, fanned);

  return el('div.scroll', el('div.map', { style: { height: `${Math.max(minHeightPx, rows * rowPx[compact ? 'compact' : 'roomy'])}px` } },
    el('svg.lines', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': true },
      between.map(({ a, b, tone }) => el('path.line', { class: tone, d: `M${a.x} ${a.y}L${b.x} ${b.y}` })),
      own && nodes.map((node) => flow(hub, node, busiest, compact))),
    own && fanned && nodes.map((node) => node.region.pair && label(hub, node, node.region.pair)),
    between.map(({ a, b, pair }) => label(a, b, pair)),
    own && card(hub, false, true),
    nodes.map((node) => card(node, compact, fanned))));
}

/** Rows are evenly spaced, so cards never overlap, and bend outwards like a ring. */
function position(i, total, rows, fanned) {
  const right = fanned || i >= rows;
  const count = fanned || !right ? rows : total - rows;
  const y = (((i % rows) + 0.5) / count) * 100;
  const bend = (fanned ? 10 : 9) * ((y - 50) / 50) ** 2;
  const edge = fanned ? 16 : 13;
  return { x: right ? 100 - edge - bend : edge + bend, y };
}

/** The links between neighbours of a small map, by the worse of their directions; pairs has the worst first. */
function links(nodes, pairs, fanned) {
  if (!fanned || nodes.length > 3) return [];
  return nodes.slice(1).flatMap((b, i) => {
    const ends = [nodes[i].region.name, b.region.name];
    const pair = pairs.find(({ from, to }) => from !== to && ends.includes(from) && ends.includes(to));
    return pair ? [{ a: nodes[i], b, pair, tone: pair.label.tone }] : [];
  });
}

function flow(hub, node, busiest, compact) {
  const { name, pair, requests } = node.region;
  const side = Math.sign(node.x - hub.x);
  const [x1, x2] = [hub.x + (side * hub.width) / 2, node.x - (side * node.width) / 2];
  const middle = (x1 + x2) / 2;
  const d = `M${x1} ${hub.y}C${middle} ${hub.y} ${middle} ${node.y} ${x2} ${node.y}`;
  const tone = node.region.down ? 'bad' : pair?.label.tone ?? 'none';
  if (!requests.perSecond || tone === 'bad') return el('path.line', { key: name, class: tone, d });
  const strokeWidth = `${2 + (compact ? 7 : 14) * Math.sqrt(requests.perSecond / busiest)}px`;
  return el('g.flow', { key: name, class: tone }, el('path.band', { d, style: { strokeWidth } }), el('path.dots', { d }));
}

function label(a, b, pair) {
  const { tone, text: word } = pair.label;
  const text = { OK: ms(pair.rttMs), Estimated: `≈ ${ms(pair.rttMs)}`, Slow: `${ms(pair.rttMs)}, slow` }[pair.state] ?? word;
  const style = { left: `${(a.x + b.x) / 2}%`, top: `${(a.y + b.y) / 2}%` };
  return el('a.pair', { class: tone, style, href: link(['latency', pair.from, pair.to]), 'aria-label': `${pair.from} to ${pair.to}: ${text}` }, tone !== 'good' && icon(tone), text);
}

function card({ region, x, y, width }, compact, labelled) {
  const { name, own, clusters, pair, requests } = region;
  // Where the link has no label of its own, the card of a healthy region shows the link's warning.
  const { tone, text: word } = !labelled && region.label.tone === 'good' && pair?.label.tone === 'warn' ? pair.label : region.label;
  const roundTrip = !labelled && !own && pair?.rttMs && !region.down ? ms(pair.rttMs) : null;
  const traffic = requests.perSecond ? `${rate(requests.perSecond)} · p99 ${ms(requests.p99Ms)}` : own ? 'no local traffic' : 'no traffic from this cluster';
  const attributes = {
    key: name, href: link(['regions', name]), 'data-region': name, class: [tone, own && 'own', compact && 'compact'].filter(Boolean).join(' '),
    title: `${name}: ${word}, ${plural(clusters.length, 'cluster')}, ${traffic}`, style: { left: `${x}%`, top: `${y}%`, width: `${width}%` },
  };
  if (compact) return el('a.region', attributes, el('span.title', icon(tone), el('b', name), el('span.aside', tone === 'good' ? roundTrip : word)));
  return el('a.region', attributes,
    el('span.title', icon(tone), el('b', name), el('span.aside', own ? 'this region' : roundTrip)),
    el('span.state', word, pips(clusters)),
    el('span.traffic', { class: requests.perSecond && 'busy' }, traffic));
}

/** One mark for each cluster; of many, for each group of them. */
function pips(clusters) {
  if (clusters.length === 1) return null;
  const size = Math.ceil(clusters.length / maxPips);
  const groups = Array.from({ length: Math.ceil(clusters.length / size) }, (_, i) => clusters.slice(i * size, (i + 1) * size));
  return el('span.pips', groups.map((group) => el('i', { class: (group.find(({ label }) => label.tone !== 'good') ?? group[0]).label.tone })));
}

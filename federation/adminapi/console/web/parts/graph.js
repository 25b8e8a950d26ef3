// Services as boxes and their calls as arrows, from left to right or, if that is too wide, from top to bottom. dagre places them.
import { el } from '../dom.js';
import { percent, plural, rate } from '../format.js';
import { link, serviceLink } from '../route.js';
import { icon } from './status.js';

export const otherClients = '(other)';

const nodeHeight = 46;
const maxWidth = 1560;
const margins = 80;
const phoneMargins = 26;
const maxName = 26;
// Beyond so many arrows only those that need a look have a label. The table has the others.
const maxLabels = 14;

let dagre;
let last = {};

/** The library is fetched with the first map, and not with the console. */
export async function loadLayout() {
  dagre ??= await import('../third_party/dagre/dagre.esm.js');
}

const keyOf = ({ from, to }) => `${from} ${to}`;
// Long names often differ only at their ends.
const shorten = (text) => (text.length > maxName ? `${text.slice(0, maxName / 2)}…${text.slice(1 - maxName / 2)}` : text);

function captions({ id, services, label }) {
  if (id === otherClients) return ['Other clients', 'no exported service'];
  const [namespace, name] = id.split('/');
  return name ? [name, label?.text ?? namespace] : [namespace, plural(services, 'service')];
}

function labels(edge, all) {
  const notes = [edge.fails && `${percent(edge.failing)} fail`, edge.crossRegion > 0 && `to ${edge.regions.length > 1 ? plural(edge.regions.length, 'region') : shorten(edge.regions[0])}`].filter(Boolean);
  if (all.length > maxLabels && !notes.length) return [];
  const idle = edge.open ? `${edge.open} open` : edge.elsewherePerSecond ? `${rate(edge.elsewherePerSecond)} elsewhere` : 'idle';
  return [edge.perSecond ? rate(edge.perSecond) : idle, ...notes];
}

function place(nodes, edges, rankdir) {
  const graph = new dagre.Graph().setGraph({ rankdir, nodesep: 16, edgesep: 12, ranksep: 36, marginx: 16, marginy: 16 });
  for (const node of nodes) graph.setNode(node.id, { width: Math.max(150, 50 + 7.6 * shorten(captions(node)[0]).length), height: nodeHeight });
  const label = edges.length <= maxLabels ? { width: 96, height: 44 } : rankdir === 'LR' ? { width: 56, height: 12 } : { width: 12, height: 20 };
  for (const { from, to } of edges) graph.setEdge(from, to, { ...label, labelpos: 'c' });
  dagre.layout(graph);
  return graph;
}

/** Only other boxes or arrows get another layout, so that the map stands still while its figures change. */
function layout(nodes, edges) {
  const room = Math.min(maxWidth, innerWidth) - margins;
  const key = JSON.stringify([room, nodes.map(({ id }) => id), edges.map(keyOf)]);
  if (last.key !== key) {
    const across = place(nodes, edges, 'LR');
    const down = across.graph().width > room && place(nodes, edges, 'TB');
    last = { key, graph: down && down.graph().width < across.graph().width ? down : across };
  }
  return last.graph;
}

/** A curve from the first point to the last, drawn towards those between. */
function curve([start, ...rest]) {
  const end = rest.at(-1);
  const bends = rest.slice(0, -1).map((point, i, all) => {
    const next = i + 1 < all.length ? { x: (point.x + all[i + 1].x) / 2, y: (point.y + all[i + 1].y) / 2 } : end;
    return `Q${point.x} ${point.y} ${next.x} ${next.y}`;
  });
  return `M${start.x} ${start.y}${bends.join('') || `L${end.x} ${end.y}`}`;
}

function arrow(edge, { points, x, y }, lines) {
  const [before, tip] = points.slice(-2);
  const angle = (Math.atan2(tip.y - before.y, tip.x - before.x) * 180) / Math.PI;
  const kinds = [edge.fails && 'bad', edge.crossRegion > 0 && 'crosses', !edge.perSecond && !edge.open && 'idle'].filter(Boolean).join(' ');
  return el('g.edge', { key: keyOf(edge), class: kinds },
    el('title', `${edge.from} → ${edge.to}: ${rate(edge.perSecond)}`),
    el('path.line', { d: curve(points), 'stroke-width': Math.min(3.5, 1.25 + 0.6 * Math.log10(1 + edge.perSecond)) }),
    el('path.tip', { d: 'M0 0l-9-4.5v9z', transform: `translate(${tip.x} ${tip.y}) rotate(${angle})` }),
    lines.map((line, i) => el('text', { x, y: y + 4 + 14 * (i - (lines.length - 1) / 2) }, `${line} `)));
}

function box(node, { x, y, width }, current) {
  const tone = node.label?.tone;
  const [name, note] = captions(node);
  const href = node.id === otherClients ? null : node.services ? link(['map'], { namespace: node.id }) : serviceLink(node.id);
  const kinds = [tone, node.services && 'group', node.cause === 'Dependency' && 'affected', !href && 'others'].filter(Boolean).join(' ');
  return el('a.node', {
    key: node.id, href, class: kinds, title: node.id, 'data-node': node.id, 'aria-current': node.id === current ? 'true' : null,
    style: { left: `${x}px`, top: `${y}px`, width: `${width}px`, height: `${nodeHeight}px` },
  }, el('b', tone && icon(tone), el('span', shorten(name))), el('small', note));
}

export function graph({ nodes, edges }, current) {
  const placed = layout(nodes, edges);
  const { width, height } = placed.graph();
  return el('div.scroll', el('div.graph', { class: width > innerWidth - phoneMargins && 'oversize', style: { width: `${width}px`, height: `${height}px` } },
    el('svg', { width, height, 'aria-hidden': true }, edges.map((edge) => arrow(edge, placed.edge(edge.from, edge.to), labels(edge, edges)))),
    nodes.map((node) => box(node, placed.node(node.id), current))));
}

// States as symbol, word and colour. The operator chooses all three. Each tone has a shape of its own, so none relies on colour.
import { el } from '../dom.js';

const circle = 'M8 .75a7.25 7.25 0 1 0 0 14.5A7.25 7.25 0 0 0 8 .75z';
const shapes = {
  good: [circle, 'M5 8.2l2.1 2.1L11 6'],
  warn: ['M6.7 1.8a1.5 1.5 0 0 1 2.6 0l6.2 10.9a1.5 1.5 0 0 1-1.3 2.3H1.8a1.5 1.5 0 0 1-1.3-2.3z', 'M8 5.6v3.6M8 12v.1'],
  bad: ['M3.5 1h9A2.5 2.5 0 0 1 15 3.5v9a2.5 2.5 0 0 1-2.5 2.5h-9A2.5 2.5 0 0 1 1 12.5v-9A2.5 2.5 0 0 1 3.5 1z', 'M5.5 5.5l5 5m0-5l-5 5'],
  info: [circle, 'M8 7.5v3.7M8 4.8v.1'],
  none: [circle, 'M5.3 8h5.4'],
};

export function icon(tone) {
  const [shape, mark] = shapes[tone] ?? shapes.none;
  return el('svg.icon', { class: tone, viewBox: '0 0 16 16', 'aria-hidden': true }, el('path.shape', { d: shape }), el('path.mark', { d: mark }));
}

export const badge = ({ tone, text }) => el('span.badge', { class: tone }, icon(tone), el('span', text));

/** The operator's label for a key. A key that has none is shown as it is. */
export const labelOf = (labels, key) => (labels && Object.hasOwn(labels, key) ? labels[key] : { tone: 'none', text: key });

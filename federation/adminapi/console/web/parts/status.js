// States as symbol, word and colour. Each tone has a shape of its own, so none relies on colour.
import { el } from '../dom.js';
import { plural, words } from '../format.js';

const circle = 'M8 .75a7.25 7.25 0 1 0 0 14.5A7.25 7.25 0 0 0 8 .75z';
const shapes = {
  good: [circle, 'M5 8.2l2.1 2.1L11 6'],
  warn: ['M6.7 1.8a1.5 1.5 0 0 1 2.6 0l6.2 10.9a1.5 1.5 0 0 1-1.3 2.3H1.8a1.5 1.5 0 0 1-1.3-2.3z', 'M8 5.6v3.6M8 12v.1'],
  bad: ['M3.5 1h9A2.5 2.5 0 0 1 15 3.5v9a2.5 2.5 0 0 1-2.5 2.5h-9A2.5 2.5 0 0 1 1 12.5v-9A2.5 2.5 0 0 1 3.5 1z', 'M5.5 5.5l5 5m0-5l-5 5'],
  info: [circle, 'M8 7.5v3.7M8 4.8v.1'],
  none: [circle, 'M5.3 8h5.4'],
};

export function icon(tone) {
  const [shape, mark] = shapes[tone];
  return el('svg.icon', { class: tone, viewBox: '0 0 16 16', 'aria-hidden': true }, el('path.shape', { d: shape }), el('path.mark', { d: mark }));
}

/** A state is [tone, word]. */
export const badge = ([tone, word]) => el('span.badge', { class: tone }, icon(tone), word);

export const pairStates = {
  OK: ['good', 'Normal'],
  Slow: ['warn', 'Slow'],
  Lossy: ['warn', 'Lossy'],
  Partial: ['warn', 'Partly down'],
  Down: ['bad', 'Down'],
  Stale: ['none', 'Stale'],
  Estimated: ['none', 'Estimated'],
  Unknown: ['none', 'Unknown'],
};

/** A port's state. Where its route is as planned and its calls have a cause, the word is that cause. */
export function portState({ state, tone, cause }) {
  if (cause && ['OK', 'Reduced'].includes(state)) return [tone, cause === 'APIServerLost' ? 'API server lost' : words(cause)];
  return [tone, { OK: 'Normal', Reduced: 'Fewer targets', Advised: 'Move advised' }[state] ?? state];
}

export const objectiveStates = {
  None: ['none', 'None set'],
  Unknown: ['none', 'Too few calls'],
  Met: ['good', 'Met'],
  Late: ['warn', 'Late responses'],
  Missed: ['warn', 'Missed'],
  Burning: ['bad', 'Burning fast'],
};

export function drillState(phase) {
  if (['Baseline', 'Injected', 'Restoring'].includes(phase)) return ['info', 'Running'];
  return [{ Passed: 'good', Failed: 'bad', Simulated: 'info' }[phase] ?? 'warn', phase];
}

export function clusterState({ verdict, down, drained, degraded, failing, via }) {
  if (via) return ['warn', `Link down, via ${via[0]}`];
  if (down) return ['bad', { LinkDown: 'Link down', GatewayDown: 'Gateways down' }[verdict] ?? 'Down'];
  if (drained) return ['warn', 'Drained'];
  if (degraded) return [failing ? 'bad' : 'warn', 'Degraded'];
  return { Reachable: ['good', 'Healthy'], ControlPlaneDown: ['warn', 'Control plane down'], Draining: ['warn', 'Shutting down'] }[verdict] ?? ['none', 'Unknown'];
}

export const isDown = (region) => region.clusters.every(({ down, via }) => down && !via);

export function regionState(region) {
  const states = region.clusters.map(clusterState);
  const others = states.filter(([tone]) => tone !== 'good');
  const down = region.clusters.filter((cluster) => cluster.down).length;
  if (states.every(([, word]) => word === states[0][1])) return states[0];
  if (down === states.length) return ['bad', 'Down'];
  if (down) return ['warn', `${down} of ${states.length} down`];
  return [worst(others.map(([tone]) => tone)), `${plural(others.length, 'cluster')}: ${others[0][1].toLowerCase()}`];
}

/** The most serious of some tones. */
export const worst = (tones) => ['bad', 'warn', 'info', 'good'].find((tone) => tones.includes(tone)) ?? 'none';

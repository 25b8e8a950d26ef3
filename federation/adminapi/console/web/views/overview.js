// The overview: what is wrong, which pair is slow, what moved and why, and whether objectives hold.
import { el } from '../dom.js';
import { age, count, ms, names, percent, plural } from '../format.js';
import { eventList } from '../parts/events.js';
import { empty, heading, panel } from '../parts/layout.js';
import { regionMap } from '../parts/map.js';
import { noServices, portTable } from '../parts/ports.js';
import { icon, isDown, portState, regionState, worst } from '../parts/status.js';
import { link, serviceLink } from '../route.js';

export function render({ overview }) {
  const { regions, services, events, cluster, now } = overview;
  const answers = [health(overview), traffic(overview), latency(overview), objectives(overview)];
  const tone = worst(answers.map((answer) => answer.tone));
  const troubles = ['bad', 'warn'].flatMap((level) => answers.filter((answer) => answer.tone === level));
  const clusters = regions.reduce((sum, region) => sum + region.clusters.length, 0);
  const calm = answers[0].tone === 'good' ? 'All regions are healthy.' : 'The state of some regions is not known.';
  return [
    heading({
      tone: troubles.length ? tone : answers[0].tone,
      title: troubles.slice(0, 2).map((answer) => answer.headline).join(' ') || calm,
      detail: `${plural(clusters, 'cluster')} in ${plural(regions.length, 'region')} · ${plural(services.total, 'imported service')}`,
    }),
    el('div.answers', answers.map(({ topic, tone, title, detail, href }) =>
      el('a.answer', { class: tone, href, 'data-topic': topic }, el('h2', topic), el('p.title', icon(tone), el('span', title)), el('p.detail', detail)))),
    el('div.split',
      panel({ title: 'Regions', note: `Traffic from ${cluster} in the last 10 s, and round trips` }, regionMap(overview)),
      panel({ title: 'Latest events', name: 'latest', aside: el('a', { href: '#/timeline' }, 'Timeline') },
        events.length ? eventList(events, now) : empty('Nothing has happened yet', 'Failovers, drains, rollouts and drills will appear here.'))),
    panel({ title: 'Services', note: 'The most urgent first', aside: el('a', { href: '#/services' }, 'All services') },
      services.total ? portTable(services.urgent) : noServices()),
  ];
}

function health({ regions }) {
  const topic = 'Health';
  const down = regions.filter(isDown);
  if (down.length) {
    const title = `${names(down.map(({ name }) => name), 2)} ${down.length === 1 ? 'is' : 'are'} unreachable`;
    const [{ cause, ageMs }] = down[0].clusters;
    return { topic, tone: 'bad', title, headline: `${title}.`, detail: `For ${age(ageMs)}: ${cause.split(': ')[0]}`, href: link(['regions', down[0].name]) };
  }
  for (const tone of ['bad', 'warn', 'none']) {
    const found = regions.filter((region) => regionState(region)[0] === tone);
    if (!found.length) continue;
    const title = `${found[0].name}: ${regionState(found[0])[1].toLowerCase()}`;
    const evidence = found[0].clusters.find(({ degraded }) => degraded)?.degraded;
    const detail = found.length > 1 ? `Also ${names(found.slice(1).map(({ name }) => name))}` : evidence ?? 'All other regions are healthy';
    return { topic, tone, title, headline: `${title}.`, detail, href: link(['regions', found[0].name]) };
  }
  if (!regions.length) return { topic, tone: 'none', title: 'No members known', detail: 'They are read from the policy store', href: '#/' };
  return { topic, tone: 'good', title: `${plural(regions.length, 'region')} healthy`, detail: 'Every cluster is reachable', href: link(['regions']) };
}

function latency({ regions, pairs, troubledPairs }) {
  const topic = 'Latency';
  if (!troubledPairs) {
    if (!pairs.some(({ rttMs, p50Ms }) => rttMs || p50Ms) && !regions.some(({ pair }) => pair?.rttMs)) return { topic, tone: 'none', title: 'Nothing measured', detail: 'No round trip between regions is known', href: '#/latency' };
    return { topic, tone: 'good', title: 'No pair is slow', detail: `Round trips between ${regions.some(isDown) ? 'the other ' : ''}regions are as usual`, href: '#/latency' };
  }
  const [pair] = pairs;
  const [verb, detail] = {
    Slow: ['is slow', `${ms(pair.rttMs)}, usually ${ms(pair.usualMs)}`],
    Lossy: ['loses packets', `${percent(pair.loss)} of segments are sent again`],
    Stale: ['is not reported', `Last report ${age(pair.ageMs)} ago`],
  }[pair.state] ?? [pair.state === 'Down' ? 'is down' : 'is partly down', `${pair.linksDown} of ${plural(pair.links, 'link')} down`];
  const title = `${pair.from} → ${pair.to} ${verb}`;
  const more = troubledPairs > 1 ? `; ${plural(troubledPairs - 1, 'more pair needs', 'more pairs need')} a look` : '';
  return { topic, tone: pair.state === 'Down' ? 'bad' : 'warn', title, headline: `${title}.`, detail: detail + more, href: link(['latency', pair.from, pair.to]) };
}

function traffic({ services: { total, states, movedFrom, movedTo, urgent } }) {
  const topic = 'Traffic';
  const answer = (tone, state, title, detail) => ({ topic, tone, title, headline: `${title}.`, detail, href: link(['services'], { filter: state }) });
  const some = (state, one, many) => plural(states[state], `service ${one}`, `services ${many}`);
  if (states.Unserved) return answer('bad', 'Unserved', some('Unserved', 'is unserved', 'are unserved'), `No reachable cluster takes the traffic${states.Moved ? `; ${count(states.Moved)} more moved` : ''}`);
  if (states.Shedding) return answer('bad', 'Shedding', some('Shedding', 'is shedding load', 'are shedding load'), 'The remaining clusters lack capacity');
  const bad = urgent.filter(({ tone }) => tone === 'bad');
  // A failover nearly always fails some calls, and must show all the same.
  const failing = bad.find(({ state }) => state === 'Degraded') ?? bad.find(({ state }) => state !== 'Moved');
  const named = ({ service, tone, finding }, title) => ({ ...answer(tone, '', title, finding), href: serviceLink(service) });
  if (failing && failing.state !== 'Degraded') return named(failing, `Calls to ${failing.service} fail`);
  if (states.Degraded) {
    const port = failing ?? urgent.find(({ state }) => state === 'Degraded');
    return answer(port?.tone ?? 'warn', 'Degraded', some('Degraded', 'is degraded', 'are degraded'), port?.degraded[0] ?? 'Callers get errors or late answers');
  }
  if (states.Moved) {
    const to = movedTo.length > 2 ? plural(movedTo.length, 'region') : names(movedTo);
    const left = movedFrom.map(({ region, why }) => `${region} (${why})`);
    const failed = bad.length ? `; calls to ${bad[0].service} failed in the last 10 s` : '';
    return answer(bad.length ? 'bad' : 'warn', 'Moved', `${plural(states.Moved, 'service')} moved to ${to}`, `From ${names(left, 2)}${failed}`);
  }
  if (states.Spilling) return answer('warn', 'Spilling', some('Spilling', 'spills traffic', 'spill traffic'), 'Too few endpoints are ready in the preferred cluster');
  if (states.Advised) return answer('warn', 'Advised', some('Advised', 'should move', 'should move'), 'The mode Advise leaves the move to you');
  const troubled = urgent.find(({ cause }) => cause);
  if (troubled) return named(troubled, `${troubled.service}: ${portState(troubled)[1].toLowerCase()}`);
  if (!total) return answer('none', '', 'No services', 'This cluster imports none');
  if (states.Reduced) return answer('info', 'Reduced', 'No move seen', `${some('Reduced', 'has', 'have')} fewer targets than usual`);
  return answer('good', '', 'Nothing has moved', 'Every service goes to its usual cluster');
}

function objectives({ services: { objectives: { Burning = 0, Missed = 0, Late = 0, Met = 0, Unknown = 0 } } }) {
  const topic = 'Objectives';
  const answer = (tone, state, title, detail) => ({ topic, tone, title, headline: `${title}.`, detail, href: link(['services'], { filter: state }) });
  const tally = [[Burning && Missed, 'missed'], [(Burning || Missed) && Late, 'late'], [Met, 'met'], [Unknown, 'with too few calls to tell']].filter(([n]) => n).map(([n, word]) => `${count(n)} ${word}`).join(', ');
  if (Burning) return answer('bad', 'Burning', `${plural(Burning, 'error budget is', 'error budgets are')} burning fast`, tally || 'Rollouts and drills are held');
  if (Missed) return answer('warn', 'Missed', `${plural(Missed, 'service misses its', 'services miss their')} objectives`, tally || 'In the last 5 minutes');
  if (Late) return answer('warn', 'Late', `${plural(Late, 'service answers', 'services answer')} later than promised`, tally || 'In the last minute');
  if (Met) return answer('good', '', 'Objectives hold', `Met by ${plural(Met, 'service')} in the last 5 min${Unknown ? `; ${count(Unknown)} had too few calls to tell` : ''}`);
  if (Unknown) return answer('none', 'Unknown', 'Not known yet', tally);
  return answer('none', '', 'No objectives set', 'Set spec.objectives in a RoutingPolicy');
}

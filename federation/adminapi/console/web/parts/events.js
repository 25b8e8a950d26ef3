// Entries of the timeline.
import { el } from '../dom.js';
import { ago, clock, dateTime, ms } from '../format.js';
import { link, serviceLink } from '../route.js';
import { muted, withCode } from './layout.js';
import { icon } from './status.js';

export const eventList = (events, now) => el('ol.events', events.map((event) => entry(event, now)));

function entry(event, now) {
  const { at, kind, tone, title, detail, earlier, services = [], moreServices, drill, recoveryMs } = event;
  return el('li', { key: `${at} ${kind} ${title}` },
    el('time', { dateTime: at, title: dateTime(at) }, el('b', `${earlier ? 'before ' : ''}${clock(at)}`), el('span', `${earlier ? 'over ' : ''}${ago(at, now)}`)),
    icon(tone),
    el('div',
      el('h3', title),
      detail && el('p', withCode(detail)),
      el('p.links',
        recoveryMs && el('b', drill ? `Recovered in ${ms(recoveryMs)}` : `Recovered within ${ms(recoveryMs)}, when every gateway had the new routes`),
        services.map((service) => el('a', { href: serviceLink(service) }, service)),
        moreServices && muted(`and ${moreServices} more`),
        drill && el('a', { href: link(['drills', drill]) }, kind === 'drill' ? 'Report' : `Drill ${drill}`))));
}

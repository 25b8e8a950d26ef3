// Numbers and times as people read them. A value that is not known is a dash, never 0.

export const unknown = '–';

export const count = (n) => n.toLocaleString('en');

/** plural(2, 'cluster') is "2 clusters". */
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

export const number = (n) => (n < 9.95 ? String(Number(n.toFixed(1))) : count(Math.round(n)));

export function ms(value) {
  if (!value) return unknown;
  if (value < 0.1) return '<0.1 ms';
  return value < 1000 ? `${number(value)} ms` : `${Number((value / 1000).toFixed(2))} s`;
}

export function percent(share) {
  if (share > 0 && share < 0.001) return '<0.1%';
  return `${number(share * 100)}%`;
}

/** An objective such as 99.95% must not be rounded. */
export const exactPercent = (share) => `${Number((share * 100).toFixed(4))}%`;

export const rate = (perSecond) => (perSecond ? `${number(perSecond)} req/s` : unknown);

export function age(millis) {
  const seconds = Math.max(0, Math.floor(millis / 1000));
  if (seconds < 1) return '<1 s';
  if (seconds < 90) return `${seconds} s`;
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`;
  return seconds < 48 * 3600 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} d`;
}

/** Both times are the operator's, so the browser's clock does not matter. */
export const ago = (time, now) => `${age(Date.parse(now) - Date.parse(time))} ago`;

export const clock = (time) => new Date(time).toLocaleTimeString('en-GB', { timeZoneName: 'short' });

export const dateTime = (time) => new Date(time).toLocaleString('en-GB', { day: 'numeric', month: 'short', year: 'numeric', hour: '2-digit', minute: '2-digit', timeZoneName: 'short' });

/** names(['a', 'b', 'c', 'd']) is "a, b and 2 more". */
export function names(all, most = 3) {
  const shown = all.length > most ? [...all.slice(0, most - 1), `${all.length - most + 1} more`] : all;
  return new Intl.ListFormat('en-GB').format(shown);
}

/** words('NoReadyEndpoints') is "No ready endpoints". */
export const words = (camelCase) => camelCase.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);

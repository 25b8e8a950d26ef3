// The table of imported service ports.
import { el } from '../dom.js';
import { ms, percent, rate, unknown } from '../format.js';
import { serviceLink } from '../route.js';
import { command, empty, muted, table } from './layout.js';
import { badge } from './status.js';

/** The share of failed requests and, if there are any, of those that access rules have refused. */
function errorShare({ perSecond, errors, denied }) {
  return perSecond ? percent(errors) + (denied ? `, ${percent(denied)} denied` : '') : unknown;
}

export const requestColumns = [
  { label: 'Requests', numeric: true, cell: ({ requests }) => rate(requests.perSecond) },
  { label: 'Errors', numeric: true, cell: ({ requests }) => errorShare(requests) },
  { label: 'p50', numeric: true, cell: ({ requests }) => ms(requests.p50Ms) },
  { label: 'p99', numeric: true, cell: ({ requests }) => ms(requests.p99Ms) },
];

export const portName = ({ service, port }) => el('a.name', { href: serviceLink(service) }, service, muted(`:${port}`));

const columns = [
  { label: 'Service', cell: portName },
  { label: 'State', cell: ({ label }) => badge(label) },
  { label: 'Goes to', cell: ({ destination, from, why }) => el('span.fold', destination, from && muted(` ← ${from.cluster}, ${why}`)) },
  ...requestColumns,
  { label: 'Objectives', cell: ({ objectives }) => badge(objectives.label) },
];

export const portTable = (ports) => table(columns, ports, ({ service, port }) => `${service}:${port}`);

export const noServices = () =>
  empty('This cluster imports no service yet', 'A service appears once any cluster exports it and its namespace exists here. To see what is exported:', command('kubectl get serviceexports -A'));

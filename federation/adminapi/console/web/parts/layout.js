// The building blocks of a view.
import { el } from '../dom.js';
import { icon } from './status.js';

/** A view's first lines: its answer in a sentence, and what qualifies it. */
export const heading = ({ tone, title, detail, above, aside }) =>
  el('div.heading',
    el('div', above && el('p.above', above), el('h1', tone && icon(tone), el('span', title)), detail && el('p.detail', detail)),
    aside);

export const panel = ({ title, note, aside, name }, ...body) =>
  el('section.panel', { class: name }, el('header', el('div', el('h2', title), note && el('p', note)), aside), ...body);

export const empty = (title, text, action) => el('div.empty', el('h2', title), text && el('p', text), action);

export const loading = () => el('div.empty.loading', el('p', 'Loading…'));

export const command = (text) => el('code.command', text);

/** A row of figures. Each is {label, value, note, tone}; falsy ones are left out. */
export const figures = (all) =>
  el('dl.figures', all.filter(Boolean).map(({ label, value, note, tone }) =>
    el('div', el('dt', label), el('dd.value', tone && icon(tone), value), note && el('dd.note', note))));

/** Links of which one is current. Each is {label, href, current}. */
export const choices = (label, all) =>
  el('nav.choices', { 'aria-label': label }, all.map(({ label, href, current }) => el('a', { href, key: href, 'aria-current': current ? 'true' : null }, label)));

/** Each column is {label, cell(row), numeric, wide}. On a phone a row is a card, in which the first and the wide cells take a whole line. */
export function table(columns, rows, key) {
  const align = ({ numeric, wide }) => (numeric ? 'numeric' : wide && 'wide');
  return el('div.scroll', el('table.rows',
    el('thead', el('tr', columns.map((column) => el('th', { scope: 'col', class: align(column) }, column.label)))),
    el('tbody', rows.map((row) => el('tr', { key: key?.(row) }, columns.map((column) => el('td', { class: align(column), 'data-label': column.label }, column.cell(row))))))));
}

/** A horizontal bar for a share from 0 to 1. */
export const bar = (share, kind) => el('span.bar', { class: kind }, el('span', { style: { width: `${Math.min(1, share) * 100}%` } }));

/** A sentence of the operator's, with its `commands` as code. */
export const withCode = (text = '') => text.split(/`([^`]+)`/).map((piece, i) => (i % 2 ? el('code', piece) : piece));

export const muted = (...text) => el('span.muted', ...text);

// Elements. Preact makes every string a text node, and updates the page in place, so that focus,
// scroll position and animations survive each refresh.
import { h } from './third_party/preact/preact.module.js';

export { Component, createRef, h, render } from './third_party/preact/preact.module.js';

/** el('a.chip.small', {href}, 'text', …) makes an element. The attributes are optional. */
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const attributes = isAttributes(children[0]) ? children.shift() : {};
  return h(tag, { ...attributes, class: [...classes, attributes.class].filter(Boolean).join(' ') || undefined }, ...children);
}

// Preact's elements have no constructor, and lists have another.
const isAttributes = (value) => value?.constructor === Object;

// Deep links. All that a view shows is chosen by the URL's fragment: #/view/argument/…?key=value

export function currentRoute() {
  const [path, query] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/);
  const [view, ...args] = path.split('/').map(decode);
  return { view, args, query: Object.fromEntries(new URLSearchParams(query)) };
}

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // a stray % in a link that was typed by hand
  }
}

/** link(['latency', from, to], {show: 'p99'}) is an href. Empty query values are left out. */
export function link(segments, query = {}) {
  const search = new URLSearchParams(Object.entries(query).filter(([, value]) => value)).toString();
  return `#/${segments.map(encodeURIComponent).join('/')}${search && `?${search}`}`;
}

export const serviceLink = (service) => link(['services', ...service.split('/')]);

// Requests to the operator. URLs are relative, so the page works behind any port-forward.

const queryTimeoutMs = 5_000;
const simulateTimeoutMs = 30_000;

/** path`api/drills/${name}` escapes each value. */
export const path = (parts, ...values) => String.raw(parts, ...values.map(encodeURIComponent));

export const get = (url) => request(url, { signal: AbortSignal.timeout(queryTimeoutMs) });

export const post = (url) => request(url, { method: 'POST', signal: AbortSignal.timeout(simulateTimeoutMs) });

async function request(url, options) {
  const response = await fetch(url, options).catch((error) => {
    throw new Error(error.name === 'TimeoutError' ? 'the operator did not answer in time' : 'the connection to the operator failed', { cause: error });
  });
  if (!response.ok) throw new Error((await response.text()).trim() || `HTTP status ${response.status}`);
  return response.json();
}

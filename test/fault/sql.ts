/** Sends single requests without retries, so that tests see exactly how a node responds. */

import assert from 'node:assert/strict';
import { type IncomingMessage, request } from 'node:http';
import { text as readText } from 'node:stream/consumers';

/** An HTTP response, or the reason why none arrived. */
export interface Answered {
  /** The HTTP status, or 0 if no response arrived. */
  readonly status: number;
  readonly text: string;
  /** The `X-QUORLITE-ERROR` header, or an empty string if it is absent. */
  readonly code: string;
}

/** How much longer than the server-side timeout the client waits for a response. */
const GRACE_MS = 10_000;

/** Writes `statements` through the node at `url`. */
export async function write(
  url: string,
  statements: readonly string[],
  timeoutMs = 10_000,
): Promise<Answered> {
  return post(url, `/db/execute?transaction&timeout=${timeoutMs}ms`, { statements, timeoutMs });
}

/** Runs one query. The response has the rows in rqlite's format. */
export async function read(
  url: string,
  level: 'none' | 'weak' | 'linearizable' | 'strong',
  statement: string,
  timeoutMs = 10_000,
): Promise<Answered> {
  const statements = [statement];
  return post(url, `/db/query?level=${level}&timeout=${timeoutMs}ms`, { statements, timeoutMs });
}

/** Sends one statement that must succeed. Returns the first value of its result, or null. */
export async function ask(url: string, route: string, sql: string): Promise<unknown> {
  const response = await fetch(`${url}/db/${route}&timeout=10s`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify([sql]),
  });
  const text = await response.text();
  assert(response.ok && !text.includes('error'), `${route} ${sql}: ${text}`);
  const { results } = JSON.parse(text) as { results: { values?: unknown[][] }[] };
  return results[0]?.values?.[0]?.[0] ?? null;
}

/** Returns the number in a query's first row and column, or null if the query failed. */
export function numberIn(answer: Answered): number | null {
  if (answer.status !== 200) return null;
  const document = JSON.parse(answer.text) as {
    readonly results?: readonly { readonly values?: readonly (readonly unknown[])[] }[];
  };
  const value = document.results?.[0]?.values?.[0]?.[0];
  return typeof value === 'number' ? value : null;
}

/** Whether a write was acknowledged and all its statements succeeded. */
export function isAcknowledged(answer: Answered): boolean {
  return answer.status === 200 && answer.code === '' && !answer.text.includes('"error"');
}

/**
 * Sends a JSON POST, or a GET if `body` is null. Prefer this to `fetch` in loops, because `fetch`
 * uses several times more CPU.
 */
export async function send(url: string, body: string | null, timeoutMs: number): Promise<Answered> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const options =
    body === null ? {} : { method: 'POST', headers: { 'content-type': 'application/json' } };
  const sent = request(url, options, resolve)
    .on('error', reject)
    .end(body ?? undefined);
  const limit = setTimeout(() => sent.destroy(new Error('Timed out')), timeoutMs);
  try {
    const response = await promise;
    const code = String(response.headers['x-quorlite-error'] ?? '');
    return { status: response.statusCode ?? 0, text: await readText(response), code };
  } catch (error) {
    return { status: 0, text: String(error), code: '' };
  } finally {
    clearTimeout(limit);
  }
}

async function post(
  url: string,
  target: string,
  { statements, timeoutMs }: { readonly statements: readonly string[]; readonly timeoutMs: number },
): Promise<Answered> {
  return send(url + target, JSON.stringify(statements), timeoutMs + GRACE_MS);
}

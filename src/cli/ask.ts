/**
 * Direct requests to one node's HTTP API. Callers want this node's own view, so these functions
 * neither look for the leader nor retry.
 */
import type { ChainView } from '../base/chain-policy.ts';
import type { NodeId } from '../base/ids.ts';

/** The target node and timeout of a request. */
export interface Question {
  readonly url: string;
  readonly timeoutMs: number;
}

type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };

/**
 * Runs read-only statements in one transaction at the given read level, and returns their rows.
 *
 * @throws {Error} when the node does not respond, or responds with an error
 */
export async function readRows(
  question: Question,
  level: 'none' | 'linearizable',
  statements: readonly string[],
): Promise<readonly (readonly (readonly number[])[])[]> {
  const parameters = `level=${level}&transaction&timeout=${question.timeoutMs}ms`;
  const answer = await ask(question, `/db/query?${parameters}`, JSON.stringify(statements));
  const problem = member(answer, 'error');
  if (typeof problem === 'string') throw new Error(problem);
  return items(member(answer, 'results')).map((result) => {
    const error = member(result, 'error');
    if (typeof error === 'string') throw new Error(error);
    return items(member(result, 'values')).map((row) => items(row).map(Number));
  });
}

/** The id of the leader as this node sees it; null when it knows none or does not answer. */
export async function leaderOf(question: Question): Promise<NodeId | null> {
  try {
    const id = member(await ask(question, '/leader', null), 'id');
    return typeof id === 'string' ? id : null;
  } catch {
    // The node is down or has no leader. The caller tries another node, or retries later.
    return null;
  }
}

/** Returns this node's view of the chain of database `main`; null if it is unavailable. */
export async function chainOf(question: Question): Promise<ChainView | null> {
  try {
    const all = items(member(await ask(question, '/databases', null), 'databases'));
    const main = all.find((one) => member(one, 'name') === 'main');
    return (member(main, 'chain') ?? null) as ChainView | null;
  } catch {
    // The node is down, or the catalog has no leader: the caller asks again.
    return null;
  }
}

/** Whether this node can serve requests and has applied all committed entries. */
export async function isReady(question: Question): Promise<boolean> {
  try {
    const timeout = `timeout=${question.timeoutMs}ms`;
    const response = await fetch(`${question.url}/readyz?sync&${timeout}`, {
      signal: AbortSignal.timeout(question.timeoutMs),
    });
    await response.text();
    return response.ok;
  } catch {
    // Not listening yet: not ready.
    return false;
  }
}

async function ask(question: Question, path: string, body: string | null): Promise<Json> {
  const response = await fetch(question.url + path, {
    method: body === null ? 'GET' : 'POST',
    headers: { 'content-type': 'application/json' },
    body,
    signal: AbortSignal.timeout(question.timeoutMs),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${text.trim()}`);
  return JSON.parse(text) as Json;
}

function member(value: Json | undefined, name: string): Json | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  return (value as { readonly [key: string]: Json })[name];
}

function items(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? (value as readonly Json[]) : [];
}

/**
 * Direct requests to one node's HTTP API. Callers want to know what that particular node sees, so
 * these functions do not look for the leader and do not retry.
 */
import { text } from 'node:stream/consumers';

import { HttpClient } from '../base/net/http-client.ts';
import type { ChainView } from '../base/pure/chain-policy.ts';
import type { NodeId } from '../base/pure/ids.ts';

/** Unlike `fetch`, it never asks a proxy for a node on loopback. */
const http = new HttpClient(() => ({}));

/** The target node and timeout of a request. */
export interface NodeTarget {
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
  target: NodeTarget,
  level: 'none' | 'linearizable',
  statements: readonly string[],
): Promise<readonly (readonly (readonly number[])[])[]> {
  const parameters = `level=${level}&transaction&timeout=${target.timeoutMs}ms`;
  const answer = await ask(target, `/db/query?${parameters}`, JSON.stringify(statements));
  const problem = member(answer, 'error');
  if (typeof problem === 'string') throw new Error(problem);
  return items(member(answer, 'results')).map((result) => {
    const error = member(result, 'error');
    if (typeof error === 'string') throw new Error(error);
    return items(member(result, 'values')).map((row) => items(row).map(Number));
  });
}

/** Asks a node for the leader's id. Returns null if the node knows no leader or does not answer. */
export async function leaderOf(target: NodeTarget): Promise<NodeId | null> {
  try {
    const id = member(await ask(target, '/leader', null), 'id');
    return typeof id === 'string' ? id : null;
  } catch {
    // The node is down or has no leader. The caller tries another node, or retries later.
    return null;
  }
}

/**
 * Asks a node for the replication chain of the database `main`. Returns null if the database is not
 * replicated as a chain, or if the request fails.
 */
export async function chainOf(target: NodeTarget): Promise<ChainView | null> {
  try {
    const all = items(member(await ask(target, '/databases?match=main', null), 'databases'));
    const main = all.find((one) => member(one, 'name') === 'main');
    return (member(main, 'chain') ?? null) as ChainView | null;
  } catch {
    // The node is down, or the cluster has no leader. The caller retries later.
    return null;
  }
}

/** Whether the target node can serve requests and has applied all committed entries. */
export function isReady(target: NodeTarget): Promise<boolean> {
  return succeeds(target, `/readyz?sync&timeout=${target.timeoutMs}ms`);
}

/** Whether the application serves on the target node. */
export function isActive(target: NodeTarget): Promise<boolean> {
  return succeeds(target, '/active');
}

async function succeeds(target: NodeTarget, path: string): Promise<boolean> {
  try {
    await textAt(target, path, null);
    return true;
  } catch {
    // The node is not listening yet, is not ready, or did not answer in time.
    return false;
  }
}

async function ask(target: NodeTarget, path: string, body: string | null): Promise<Json> {
  return JSON.parse(await textAt(target, path, body)) as Json;
}

async function textAt(target: NodeTarget, path: string, body: string | null): Promise<string> {
  const response = await http.send(new URL(target.url + path), {
    method: body === null ? 'GET' : 'POST',
    headers: { 'content-type': 'application/json' },
    body: body ?? '',
    signal: AbortSignal.timeout(target.timeoutMs),
    idleMs: 0,
  });
  const said = await text(response);
  if (response.statusCode !== 200) throw new Error(`${response.statusCode} ${said.trim()}`);
  return said;
}

function member(value: Json | undefined, name: string): Json | undefined {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  return (value as { readonly [key: string]: Json })[name];
}

function items(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? (value as readonly Json[]) : [];
}

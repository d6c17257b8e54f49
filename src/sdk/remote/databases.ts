import { randomUUID } from 'node:crypto';

import type { Commit, DroppedDatabase, Restored } from '../../base/pure/history.ts';
import { pageOf, type PageOptions } from '../../base/pure/name-page.ts';
import {
  type At,
  atText,
  type DatabaseInfo,
  type NodeOperations,
  type LoadOptions,
  piecesOf,
  reportWarnings,
  type RestoreOptions,
} from '../api/databases.ts';
import { placementOf } from './placement.ts';
import type { Send, Task } from './sender.ts';

const CHANGE_MS = 30_000;
/**
 * Copying or uploading a large database may take hours, so the timeout is one day. Failed attempts
 * are retried only during the first 30 seconds. Otherwise, a call to an unreachable cluster would
 * keep retrying all day.
 */
export const COPY_LIMITS: Pick<Task, 'timeoutMs' | 'retryForMs' | 'usesFullTimeout'> = {
  timeoutMs: 86_400_000,
  retryForMs: CHANGE_MS,
  usesFullTimeout: true,
};

/** Implements the `Databases` API over HTTP. */
export function databasesOf(send: Send): NodeOperations {
  const request = async (
    method: Task['method'],
    name: string,
    action = '',
    { settings, copies = false }: { readonly settings?: object; readonly copies?: boolean } = {},
  ): Promise<string> => {
    const target = `/databases/${encodeURIComponent(name)}${action}`;
    // The server ignores the idempotency key on this route. The key only tells `send` that the
    // request is a write. If a response is lost and the retry fails, `send` then reports that the
    // write may have taken effect (`unknown-outcome`).
    const key = randomUUID();
    const body = settings === undefined ? null : JSON.stringify(settings);
    const limits = copies ? COPY_LIMITS : { timeoutMs: CHANGE_MS, usesFullTimeout: false };
    return (await send({ method, target, body, signal: null, key, ...limits })).text;
  };
  const change = async (...given: Parameters<typeof request>): Promise<void> => {
    await request(...given);
  };
  const get = async <T>(target: string, timeoutMs: number): Promise<T> => {
    const task = {
      method: 'GET',
      target,
      body: null,
      signal: null,
      usesFullTimeout: true,
    } as const;
    return JSON.parse((await send({ ...task, timeoutMs, retryForMs: CHANGE_MS })).text) as T;
  };
  return {
    list: (options = {}) => listOf(send, options),
    dropped: async () =>
      (await get<{ dropped?: DroppedDatabase[] }>('/databases', CHANGE_MS)).dropped ?? [],
    history: async (name, { at, limit = 100, schema = false } = {}) => {
      const query = `limit=${limit}${schema ? '&schema' : ''}${atOf('&', at)}`;
      const target = `/databases/${encodeURIComponent(name)}/history?${query}`;
      return (await get<{ commits: Commit[] }>(target, COPY_LIMITS.timeoutMs)).commits;
    },
    restore: async (name, options = {}) =>
      JSON.parse(await request('POST', name, restoreOf(options), { copies: true })) as Restored,
    create: (name, settings) =>
      settings === undefined ? change('PUT', name) : change('POST', name, '/create', { settings }),
    configure: (name, settings) =>
      change('POST', name, '/settings', { settings, copies: settings.protocol !== undefined }),
    rename: (name, to) =>
      change('POST', name, `/rename?to=${encodeURIComponent(to)}`, { copies: true }),
    move: (name, nodes, options) => placementOf(send).move(name, nodes, options),
    fork: (name, to, { at } = {}) =>
      change('POST', name, `/fork?to=${encodeURIComponent(to)}${atOf('&', at)}`, { copies: true }),
    load: async (name, source, options = {}) => {
      await upload(send, `/databases/${encodeURIComponent(name)}/load`, piecesOf(source), options);
    },
    drop: async (name, options = {}) => {
      const text = await request('DELETE', name, options.force === true ? '?force' : '');
      reportWarnings(options, (JSON.parse(text || '{}') as Loaded).warnings);
    },
    erase: (name) => change('POST', name, '/erase'),
    token: async (name, options = {}) => {
      const target = `/databases/${encodeURIComponent(name)}/token`;
      const task = { method: 'POST', target, body: JSON.stringify(options), signal: null } as const;
      const { text } = await send({ ...task, timeoutMs: CHANGE_MS });
      return (JSON.parse(text) as { readonly token: string }).token;
    },
  };
}

async function listOf(send: Send, { match, after, limit }: PageOptions): Promise<DatabaseInfo[]> {
  const target = `/databases${queryOf({ match, after, limit })}`;
  const task = { method: 'GET', target, body: null, signal: null } as const;
  const { text } = await send({ ...task, timeoutMs: CHANGE_MS });
  const { databases } = JSON.parse(text) as { readonly databases: readonly DatabaseInfo[] };
  // A node of release 0.3 ignores the options.
  const { covers } = pageOf(
    databases.map(({ name }) => name),
    { match, after, limit },
  );
  return databases.filter(({ name }) => covers(name));
}

function queryOf(options: PageOptions): string {
  const given = Object.entries(options).filter(([, value]) => value !== undefined);
  return given.length === 0
    ? ''
    : `?${new URLSearchParams(given as [string, string][]).toString()}`;
}

function restoreOf({ at, force = false }: RestoreOptions): string {
  return force ? `/restore?force${atOf('&', at)}` : `/restore${atOf('?', at)}`;
}

function atOf(separator: '?' | '&', at: At | undefined): string {
  const text = atText(at);
  return text === null ? '' : `${separator}at=${encodeURIComponent(text)}`;
}

/** Options of `upload`. */
export interface UploadOptions extends LoadOptions {
  readonly signal?: AbortSignal | null;
  /** The media type of the file. */
  readonly type?: string | undefined;
}

/** The answer to an upload. */
interface Loaded {
  readonly results?: readonly { readonly error?: string; readonly line?: number }[];
  /** See `typeOfSession`. */
  readonly session?: string;
  readonly warnings?: readonly string[];
}

/**
 * Streams a file to a node, and reports the warnings. The node changes nothing until it has
 * received all data.
 *
 * @throws whatever reading `pieces` throws, or {QuorliteError} if the request fails
 */
export async function upload(
  send: Send,
  path: string,
  pieces: AsyncIterable<Uint8Array>,
  options: UploadOptions,
): Promise<Loaded> {
  const flags = [options.force && 'force', options.convertFts && 'convert_fts'].filter(Boolean);
  const target = flags.length === 0 ? path : `${path}?${flags.join('&')}`;
  const broken = new AbortController();
  const body = async function* (): AsyncGenerator<Uint8Array> {
    try {
      yield* pieces;
    } catch (error) {
      broken.abort(error);
      throw error;
    }
  };
  const task = { method: 'POST', target, body: body(), key: randomUUID() } as const;
  const signal = AbortSignal.any([broken.signal, options.signal ?? broken.signal]);
  const headers = options.type === undefined ? {} : { 'Content-Type': options.type };
  const asked = { ...task, headers, signal, ...COPY_LIMITS };
  const loaded = JSON.parse((await send(asked)).text || '{}') as Loaded;
  reportWarnings(options, loaded.warnings);
  return loaded;
}

import { randomUUID } from 'node:crypto';

import { type DatabaseInfo, type Databases, piecesOf } from '../api/databases.ts';
import type { Send, Task } from './sender.ts';

const CHANGE_MS = 30_000;
/** A copy of a database of any size is made, or arrives. */
const COPY_MS = 86_400_000;

/** The databases of a cluster, for applications. */
export function databasesOf(send: Send): Databases {
  const change = async (
    method: Task['method'],
    name: string,
    action = '',
    body: Task['body'] = null,
  ): Promise<void> => {
    const target = `/databases/${encodeURIComponent(name)}${action}`;
    // Nodes know no keys here: with one, an error after a lost answer is an unknown outcome.
    const key = randomUUID();
    const isPatient = action.startsWith('/fork');
    const timeoutMs = isPatient ? COPY_MS : CHANGE_MS;
    await send({ method, target, body, signal: null, timeoutMs, key, isPatient });
  };
  return {
    list: async () => {
      const task = { method: 'GET', target: '/databases', body: null, signal: null } as const;
      const { text } = await send({ ...task, timeoutMs: CHANGE_MS });
      return (JSON.parse(text) as { readonly databases: readonly DatabaseInfo[] }).databases;
    },
    create: (name, settings) =>
      settings === undefined
        ? change('PUT', name)
        : change('POST', name, '/create', JSON.stringify(settings)),
    configure: (name, settings) => change('POST', name, '/settings', JSON.stringify(settings)),
    rename: (name, to) => change('POST', name, `/rename?to=${encodeURIComponent(to)}`),
    fork: (name, to) => change('POST', name, `/fork?to=${encodeURIComponent(to)}`),
    load: async (name, source) => {
      await upload(send, `/databases/${encodeURIComponent(name)}/load`, piecesOf(source));
    },
    drop: (name) => change('DELETE', name),
  };
}

/**
 * Sends bytes of any number to a node, which does nothing before it has all of them. Gives its
 * answer.
 *
 * @throws what `pieces` throws, and {QuorliteError}
 */
export async function upload(
  send: Send,
  target: string,
  pieces: AsyncIterable<Uint8Array>,
): Promise<string> {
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
  const asked = { ...task, signal: broken.signal, timeoutMs: COPY_MS, isPatient: true };
  return (await send(asked)).text;
}

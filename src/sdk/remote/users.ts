import { randomUUID } from 'node:crypto';

import type { UserInfo, Users } from '../api/users.ts';
import type { Send, Task } from './sender.ts';

const TIMEOUT_MS = 30_000;

/** Implements the `Users` API over HTTP. */
export function usersOf(send: Send): Users {
  const ask = async (method: Task['method'], path: string, body: unknown): Promise<unknown> => {
    const { text } = await send({
      method,
      target: `/users${path}`,
      body: body === null ? null : JSON.stringify(body),
      signal: null,
      timeoutMs: TIMEOUT_MS,
      // The server ignores this idempotency key. The key only tells `send` that the request is a
      // write, so that `send` can report a lost response as an `unknown-outcome` error.
      ...(method === 'GET' ? {} : { key: randomUUID() }),
    });
    return text === '' ? null : JSON.parse(text);
  };
  const tokenPath = (name: string, token: string): string =>
    `${pathOf(name)}/tokens/${encodeURIComponent(token)}`;
  return {
    list: async () => {
      const { users } = (await ask('GET', '', null)) as { readonly users: readonly UserInfo[] };
      return users;
    },
    add: async (name, fields = {}) => (await ask('PUT', pathOf(name), fields)) as UserInfo,
    set: async (name, change) => (await ask('POST', pathOf(name), change)) as UserInfo,
    remove: async (name) => {
      await ask('DELETE', pathOf(name), null);
    },
    addToken: async (name, token) => {
      const made = await ask('POST', tokenPath(name, token), null);
      return (made as { readonly token: string }).token;
    },
    removeToken: async (name, token) => {
      await ask('DELETE', tokenPath(name, token), null);
    },
  };
}

function pathOf(name: string): string {
  return `/${encodeURIComponent(name)}`;
}

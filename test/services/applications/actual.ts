/**
 * Actual Budget's server, which has a database for accounts and one for each budget. It notes its
 * migrations in a file, so it moves in: they run once, and the machines get copies of that folder.
 */

import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';

import { type Application, PORT, request } from './trial.ts';

const BUDGET = 'budget-1';
const BEGINNING = '2000-01-01T00:00:00.000Z-0000-0000000000000000';

/** A field of Protocol Buffers with less than 128 bytes. */
function field(number: number, value: string | Buffer): Buffer {
  return Buffer.concat([Buffer.of((number << 3) | 2, value.length), Buffer.from(value)]);
}

/** `folder` is the installed package. */
export function actual(folder: string): Application {
  const env = (directory: string) => ({ ACTUAL_DATA_DIR: directory, ACTUAL_PORT: String(PORT) });
  let token = '';
  let group = '';
  let count = 0;
  const post = (url: string, headers: Record<string, string>, body: string | Buffer) =>
    request(url, { method: 'POST', headers: { 'x-actual-token': token, ...headers }, body });
  const sync = (url: string, since: string, ...messages: Buffer[]): Promise<Response> => {
    const fields = [...messages, field(2, BUDGET), field(3, group), field(6, since)];
    const headers = { 'content-type': 'application/actual-sync' };
    return post(`${url}/sync/sync`, headers, Buffer.concat(fields));
  };
  return {
    command: [process.execPath, join(folder, 'build/app.js')],
    env,
    install: async ([first, ...others]) => {
      const migrate = [join(folder, 'build/scripts/run-migrations.js'), 'up'];
      execFileSync(process.execPath, migrate, { env: { ...process.env, ...env(first) } });
      for (const other of others) cpSync(first, other, { recursive: true });
    },
    health: '/health',
    setUp: async (url) => {
      const json = { 'content-type': 'application/json' };
      const login = await post(`${url}/account/bootstrap`, json, '{"password":"a long phrase"}');
      ({ token } = (await login.json()).data);
      const file = {
        'content-type': 'application/encrypted-file',
        'x-actual-name': 'Household',
        'x-actual-file-id': BUDGET,
        'x-actual-format': '2',
      };
      group = (await (await post(`${url}/sync/upload-user-file`, file, 'budget')).json()).groupId;
    },
    act: async (url, name) => {
      const minute = new Date(Date.UTC(2020, 0, 1, 0, count++));
      const time = `${minute.toISOString()}-0000-${'1'.repeat(16)}`;
      await sync(url, time, field(1, Buffer.concat([field(1, time), field(3, name)])));
    },
    names: async (url) =>
      (await (await sync(url, BEGINNING)).text()).match(/action-\d+-end/g) ?? [],
  };
}

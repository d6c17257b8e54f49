import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';

import type { LibsqlClient } from '../../src/sdk/libsql/index.ts';

/** A common interface over the third-party clients under test. */
export interface Client {
  create(table: string): Promise<unknown>;
  insert(table: string, value: string): Promise<unknown>;
  values(table: string): Promise<unknown[]>;
  /** Inserts `values` in a transaction. Commits if `commits` is true, and rolls back otherwise. */
  transact(table: string, values: readonly string[], commits: boolean): Promise<void>;
  close(): unknown;
}

/** The directory in which the client packages are installed. */
export const PACKAGES: string = path.join(import.meta.dirname, 'node_modules');

/** The reason to skip the client tests, or false if the clients are installed. */
export const skip: string | false = existsSync(PACKAGES)
  ? false
  : 'not installed: run npm ci --prefix test/compat';

/** Opens the client `name`. `target` is a node's URL or an in-process libSQL client. */
export async function openClient(name: string, target: string | LibsqlClient): Promise<Client> {
  const { open } = (await importClient(name)) as { open(target: string | LibsqlClient): Client };
  return open(target);
}

/** Creates an `@libsql/client` client for the node at `url`. */
export async function clientOf(url: string, token?: string): Promise<LibsqlClient> {
  const module = (await importClient('client-of')) as {
    clientOf(url: string, token?: string): LibsqlClient;
  };
  return module.clientOf(url, token);
}

/** Imports `clients/NAME.mjs`. */
export function importClient(name: string): Promise<unknown> {
  return import(`./clients/${name}.mjs`);
}

/** Creates `table` and checks a plain insert, a commit and a rollback. */
export async function useClient(client: Client, table: string): Promise<void> {
  await client.create(table);
  await client.insert(table, 'a');
  await client.transact(table, ['b', 'c'], true);
  await client.transact(table, ['d'], false);
  assert.deepEqual(await client.values(table), ['a', 'b', 'c']);
}

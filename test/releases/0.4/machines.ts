// Three machines that run application.mjs under `quorlite run` or a sidecar. Machine `n` is the
// folder `machineN`. Its node serves HTTP at `address(n)`, its application at `address(10 + n)`.

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';

import type { Program } from '../../cluster/program.ts';
import { onFile, type Rows, VOTERS } from '../0.2/setup.ts';
import { address, type Site } from '../site.ts';

export const RUN = 'run --file other/shop.db=mapped';
export const SIDECAR = 'sidecar --db app.db';

/**
 * The paths that the application opens under `RUN`, by the name of their database. `shop` is moved
 * in from machines 1 and 2. All other paths get placeholders.
 */
export const PATHS = {
  shop: 'data/shop.db',
  sessions: 'data/sessions.sqlite3',
  mapped: 'other/shop.db',
} as const;

export const TABLE = 'CREATE TABLE IF NOT EXISTS item (id INTEGER PRIMARY KEY, value)';
export const VALUES = 'SELECT value FROM item ORDER BY id';

export function insert(value: string): string {
  return `INSERT INTO item (value) VALUES ('${value}')`;
}

/** Installs the application on each machine. Machines 1 and 2 get equal SQLite files at `path`. */
export function install(site: Site, path: string): void {
  for (const n of VOTERS) {
    for (const folder of ['data', 'other'])
      fs.mkdirSync(site.path(`machine${n}/${folder}`), { recursive: true });
    const application = site.path(`machine${n}/application.mjs`);
    fs.copyFileSync(join(import.meta.dirname, 'programs/lib/application.mjs'), application);
  }
  const file = site.path(`machine1/${path}`);
  onFile(file, 'PRAGMA journal_mode = WAL', TABLE, insert('before quorlite'));
  fs.copyFileSync(file, site.path(`machine2/${path}`));
}

/** Starts machine `n` with `RUN`, `SIDECAR` or `serve`. `root` selects another release. */
export function startMachine(
  site: Site,
  n: number,
  { command, root }: { readonly command: string; readonly root?: string },
): Program {
  const line = [
    `${command} --id n${n} --data ../n${n} --http ${address(n)} --peer ${address(5 + n)}`,
    `--join ${VOTERS.map((voter) => address(5 + voter)).join()} --bootstrap-expect 3`,
    '--election-timeout 3s',
  ];
  if (command !== 'serve') line.push(`-- node application.mjs ${address(10 + n)}`);
  return site.startIn(`machine${n}`, line.join(' ').split(' '), root);
}

/** Waits until the application answers on one of the machines `among`, and returns that one. */
export function activeMachine(site: Site, among: readonly number[] = VOTERS): Promise<number> {
  const probe = async (n: number): Promise<number> => {
    const response = await site.fetch(n, 'GET /active');
    assert.equal(response.status, 200, await response.text());
    await ask(site, n, ':memory:', 'SELECT 1');
    return n;
  };
  return site.eventually(() => Promise.any(among.map(probe)));
}

/** Lets the application on machine `n` run statements, and returns the rows of the last one. */
export function ask(site: Site, n: number, path: string, ...sql: string[]): Promise<Rows> {
  return site.json(10 + n, `POST /${path}`, sql);
}

/** Returns the two machines other than `n`. */
export function othersOf(n: number): number[] {
  return VOTERS.filter((other) => other !== n);
}

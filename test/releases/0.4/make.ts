// Writes the missing files of data/ with the real release 0.4:
//
//   node test/releases/0.4/make.ts

import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import * as fs from 'node:fs';

import { must } from '../../../src/base/pure/assert.ts';
import { create, momentsOf } from '../0.3/make-steps.ts';
import { makeData } from '../data.ts';
import type { Site } from '../site.ts';
import * as machines from './machines.ts';
import * as setup from './setup.ts';

const { PATHS, RUN, SIDECAR, TABLE, VALUES, activeMachine, ask, insert, othersOf } = machines;
const { TEAM_NODES, VOTERS, commit, onFile } = setup;

/** What the tests expect of an application under `quorlite run`. */
export interface Run {
  readonly endMs: number;
  /** The rows that the application has read last, by the name of the database. */
  readonly rows: Readonly<Record<string, setup.Rows>>;
}

/** What the tests expect of sidecars with a command. */
export interface Sidecars {
  readonly endMs: number;
  /** The machine that failed with a row that it had not sent. */
  readonly failed: number;
  readonly rows: setup.Rows;
}

/** What the tests expect of a cluster with teams and signed tokens. */
export interface Teams {
  readonly endMs: number;
  readonly contents: setup.Contents;
  readonly places: Readonly<Record<string, readonly string[]>>;
  readonly inHistory: setup.Moments;
  /** The change stream of `tenant-moved`, from before its move. */
  readonly changes: readonly setup.Change[];
  /** Tokens for `tenant-moved`, and one for a dropped database whose name `tenant-new` has now. */
  readonly tokens: Readonly<Record<'writer' | 'reader' | 'dropped', string>>;
}

/** What the tests expect of a database that has left all of its first nodes. */
export type FormerNodes = Pick<Teams, 'endMs' | 'inHistory' | 'changes'>;

await makeData('0.4', { run, sidecar, teams, former });

/** The application has run on two machines. The first has stopped, and the others were killed. */
async function run(site: Site): Promise<Run> {
  machines.install(site, PATHS.shop);
  const nodes = VOTERS.map((n) => machines.startMachine(site, n, { command: RUN }));
  await site.ready(...VOTERS);
  const first = await activeMachine(site);
  for (const path of Object.values(PATHS))
    await ask(site, first, path, TABLE, insert(`${path} on the first machine`));
  await setup.stop(must(nodes[first - 1], () => `No machine ${first}`));
  const second = await activeMachine(site, othersOf(first));
  const rows: Record<string, setup.Rows> = {};
  for (const [name, path] of Object.entries(PATHS))
    rows[name] = await ask(site, second, path, insert(`${path} on the second machine`), VALUES);
  await site.kill();
  return { endMs: site.nowMs(), rows };
}

/** The first active machine has failed, and has not returned. The others were killed later. */
async function sidecar(site: Site): Promise<Sidecars> {
  const fileOf = (n: number): string => site.path(`machine${n}/app.db`);
  const arrived = (among: readonly number[], rows: setup.Rows): Promise<void> =>
    site.eventually(() => {
      for (const n of among) assert.deepEqual(onFile(fileOf(n), VALUES), rows);
    });
  machines.install(site, 'app.db');
  const nodes = VOTERS.map((n) => machines.startMachine(site, n, { command: SIDECAR }));
  const failed = await activeMachine(site);
  await arrived(VOTERS, await ask(site, failed, 'app.db', insert('first machine'), VALUES));
  await nodes[failed - 1]?.[Symbol.asyncDispose]();
  onFile(fileOf(failed), insert('never sent'));
  const second = await activeMachine(site, othersOf(failed));
  await ask(site, second, 'app.db', 'ALTER TABLE item ADD note');
  const rows = await ask(site, second, 'app.db', insert('second machine'), VALUES);
  await arrived(othersOf(failed), rows);
  await site.kill();
  return { endMs: site.nowMs(), failed, rows };
}

/** Four killed nodes with databases on three of them. One database has left node 1. */
async function teams(site: Site): Promise<Teams> {
  const { privateKey } = generateKeyPairSync('ed25519');
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
  fs.writeFileSync(site.path('jwt.pem'), key, { mode: 0o600 });
  const users = [{ username: 'root', password: setup.PASSWORD, perms: ['all'] }];
  fs.writeFileSync(site.path('users.json'), JSON.stringify(users), { mode: 0o600 });
  Object.assign(site.headers, setup.login('root'));
  for (const n of TEAM_NODES) setup.startTeamNode(site, n);
  await site.ready(...TEAM_NODES);
  const move = async (to: string): Promise<void> => {
    await site.json(1, `POST /databases/tenant-moved/move?to=${to}`);
    assert.equal((await setup.placesOf(site))['tenant-moved']?.join(), to);
  };
  const { connect } = await site.import<setup.Client>('quorlite/client');
  await using db = connect({ ...setup.CLIENT, nodes: [site.url(1)] });

  await create(site, 'main');
  await site.json(1, 'PUT /databases/tenant-moved', { copies: 3, changes: true });
  await move('n1,n2,n3');
  const before = await commit(site, 'tenant-moved', 'before the move', TABLE);
  await create(site, 'tenant-new', { copies: 3 });
  const tokens = {
    writer: await db.databases.token('tenant-moved'),
    reader: await db.databases.token('tenant-moved', { readOnly: true }),
    dropped: await db.databases.token('tenant-new'),
  };
  await db.databases.drop('tenant-new');
  await create(site, 'tenant-new', { copies: 3 });
  await move('n2,n3,n4');
  await db.databases.fork('tenant-moved', 'tenant-fork');
  const after = await commit(site, 'tenant-moved', 'last');
  const expected = {
    contents: await setup.contentsOf(site),
    places: await setup.placesOf(site),
    inHistory: momentsOf('tenant-moved', before, after),
    changes: await setup.changesOf(site, 2, 'db=tenant-moved&since=0'),
    tokens,
  };
  await site.kill();
  return { endMs: site.nowMs(), ...expected };
}

/** Six killed nodes. A database has moved from the first three to the others, by snapshots. */
async function former(site: Site): Promise<FormerNodes> {
  await setup.startSixNodes(site);
  const move = async (to: string): Promise<void> => {
    await site.json(1, `POST /databases/tenant-moved/move?to=${to}`);
    assert.equal((await setup.placesOf(site))['tenant-moved']?.join(), to);
  };
  await site.json(1, 'PUT /databases/tenant-moved', { copies: 3, changes: true });
  await move('n1,n2,n3');
  const states = [await commit(site, 'tenant-moved', 'first', TABLE)];
  for (const n of VOTERS) {
    states.push(await commit(site, 'tenant-moved', `before the checkpoint of n${n}`));
    await site.json(n, 'POST /snapshot?db=tenant-moved');
  }
  states.push(await commit(site, 'tenant-moved', 'before the move'));
  await move('n4,n5,n6');
  states.push(await commit(site, 'tenant-moved', 'last'));
  await site.eventually(() => assert.deepEqual(setup.nodesWithRetiredFile(site), VOTERS));
  const changes = await setup.changesOf(site, 4, 'db=tenant-moved&since=0');
  await site.kill();
  return { endMs: site.nowMs(), inHistory: momentsOf('tenant-moved', ...states), changes };
}

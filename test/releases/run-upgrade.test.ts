// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkout } from '../../scripts/release/checkout.ts';
import { ROOT } from '../../scripts/root.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { Program } from '../cluster/program.ts';
import * as machines from './0.4/machines.ts';
import { assertEqualNodes, stop, VOTERS } from './0.4/setup.ts';
import { PREVIOUS } from './releases.ts';
import { Site } from './site.ts';

const { PATHS, RUN, TABLE, VALUES, activeMachine, ask, insert } = machines;

test(`an application runs and fails over while ${PREVIOUS.version} is upgraded`, async () => {
  const old = await checkout(PREVIOUS.commit);
  await using site = await Site.create();
  const nodes = new Map<number, Program>();
  const nodeOf = (n: number): Program => must(nodes.get(n), () => `No machine ${n}`);
  const start = async (n: number, root: string, command: string = RUN): Promise<void> => {
    nodes.set(n, machines.startMachine(site, n, { command, root }));
    await site.ready(n);
  };
  const upgrade = async (n: number): Promise<void> => {
    await stop(nodeOf(n));
    await start(n, ROOT);
  };
  const kill = (n: number): Promise<void> => nodeOf(n)[Symbol.asyncDispose]();
  const ledger = new Ledger(site);

  // Machine 3 has no command at first, so that each failover has only one possible target.
  machines.install(site, PATHS.shop);
  await Promise.all([start(1, old), start(2, old), start(3, old, 'serve')]);
  const last = await activeMachine(site);
  const first = last === 1 ? 2 : 1;
  await ledger.write(last);
  await ledger.writeDuring(last, upgrade(first));
  await ledger.addFile(last, 'data/by-old.db');

  // From the old release to the new one, and back.
  await kill(last);
  await ledger.write(await activeMachine(site, [first]));
  await ledger.writeDuring(first, start(last, old));
  await ledger.addFile(first, 'data/by-new.db');
  await kill(first);
  await ledger.write(await activeMachine(site, [last]));
  await ledger.writeDuring(last, start(first, ROOT));
  await ledger.writeDuring(last, upgrade(3));

  // The last old node hands the application over, and its upgrade completes that of the cluster.
  await stop(nodeOf(last));
  const active = await activeMachine(site, [first, 3]);
  await ledger.writeDuring(active, start(last, ROOT));
  await ledger.addFile(active, 'data/upgraded.db');
  for (const name of [...Object.keys(PATHS), 'by-old', 'by-new', 'upgraded'])
    await assertEqualNodes(site, name, VOTERS);
  await kill(active);
  await ledger.write(await activeMachine(site, machines.othersOf(active)));
});

/** Writes through the application. No write may fail, and each must find all earlier ones. */
class Ledger {
  readonly #site: Site;
  readonly #rows = new Map<string, string[][]>([
    [PATHS.shop, [['before quorlite']]],
    [PATHS.sessions, []],
    [PATHS.mapped, []],
  ]);

  constructor(site: Site) {
    this.#site = site;
  }

  /** Adds a row to each file, on machine `n`. */
  async write(n: number): Promise<void> {
    for (const [path, rows] of this.#rows) {
      const value = `${path} ${rows.length}`;
      rows.push([value]);
      assert.deepEqual(await ask(this.#site, n, path, TABLE, insert(value), VALUES), rows);
    }
  }

  /** Keeps writing until `step` has ended. */
  async writeDuring(n: number, step: Promise<void>): Promise<void> {
    const ended = new AbortController();
    const keepWriting = async (): Promise<void> => {
      while (!ended.signal.aborted) await this.write(n);
    };
    await Promise.all([step.finally(() => ended.abort()), keepWriting()]);
  }

  async addFile(n: number, path: string): Promise<void> {
    this.#rows.set(path, []);
    await this.write(n);
  }
}

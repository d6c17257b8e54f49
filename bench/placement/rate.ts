/** Compares the write rates of three and nine nodes, each with the cap of `bench/craq`. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { localCluster, nodeCommand } from '../../src/cli/processes.ts';
import { NODE_DEFAULTS } from '../../src/node/defaults.ts';
import { SURVEY_MS } from '../../src/replication/host/groups/repairs.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { connect } from '../../src/sdk/remote/connect.ts';
import { Child } from '../child.ts';
import type { NodeCommand, Usage } from '../craq/node-process.ts';
import { itemAt } from '../craq/testbed.ts';
import { inTurns } from '../tenant-cluster.ts';
import { createDatabases, DATABASES } from './databases.ts';

/** Each client writes to this many databases of one team in turn, so that all stay awake. */
const DATABASES_PER_CLIENT = 4;
const CLIENTS = Math.ceil(DATABASES / DATABASES_PER_CLIENT);
/** Under a light load for this long, the nodes spread the leaders. */
const SPREAD_MS = 2.5 * SURVEY_MS;
const LIGHT_PAUSE_MS = 2000;
const WARM_UP_MS = 5000;
const MEASURE_MS = 20_000;
/** As in `bench/craq`, timers take the share that they have at this many messages per second. */
const TIMERS_CAP = 1000;

/** Prints both rates. `cap` is the number of messages that each node handles per second. */
export async function compareRates(cap: number): Promise<void> {
  for (const size of [3, 9]) await measure(size, cap);
}

async function measure(size: number, cap: number): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'quorlite-placement-'));
  stack.defer(() => rmSync(directory, { recursive: true }));
  const slow = (ms: number): string => `${Math.round(ms * Math.max(3, TIMERS_CAP / cap))}ms`;
  const args = ['--log-level=error', `--heartbeat=${slow(NODE_DEFAULTS.heartbeatIntervalMs)}`];
  args.push(`--election-timeout=${slow(NODE_DEFAULTS.electionTimeoutMs)}`);
  const specs = localCluster({ directory, ports: await findFreePorts(2 * size), args });
  const file = new URL('../craq/node-process.ts', import.meta.url);
  const nodes = await Promise.all(
    specs.map(async (spec) => {
      const child = stack.use(new Child<NodeCommand, Usage>(spec.id, file));
      await child.ask({ args: nodeCommand(spec).slice(1) });
      return child;
    }),
  );
  const setCap = (to: number): Promise<Usage[]> =>
    Promise.all(nodes.map((node) => node.ask({ cap: to })));
  const urls = specs.map(({ http }) => `http://${http}`);
  for (const url of urls) while (!(await fetch(`${url}/readyz`)).ok) await pause(100);
  const root = stack.use(connect({ nodes: urls, timeoutMs: 60_000 }));
  const names = await prepare(root);

  const load = { written: 0, isOn: true, isLight: true };
  const busy = new Set<unknown>();
  const writing = inTurns(CLIENTS, CLIENTS, async (client) => {
    const first = client * DATABASES_PER_CLIENT;
    const own = names.slice(first, first + DATABASES_PER_CLIENT).map((name) => root.database(name));
    for (let turn = 0; load.isOn; turn++) {
      const db = itemAt(own, turn % own.length);
      await db.execute('UPDATE t SET v = hex(randomblob(250))');
      load.written++;
      busy.add(db);
      if (load.isLight) await pause(LIGHT_PAUSE_MS);
    }
  });
  await Promise.race([writing, pause(SPREAD_MS)]);
  await setCap(cap);
  load.isLight = false;
  await Promise.race([writing, pause(WARM_UP_MS)]);
  await setCap(cap);
  busy.clear();
  const start = { ms: performance.now(), written: load.written };
  await Promise.race([writing, pause(MEASURE_MS)]);
  const written = load.written - start.written;
  const elapsedMs = performance.now() - start.ms;
  load.isOn = false;
  const usages = await setCap(0);
  await writing;

  const rate = (1000 * written) / elapsedMs;
  const sum = (read: (usage: Usage) => number): number =>
    usages.reduce((total, usage) => total + read(usage), 0);
  const perWrite = (kind: keyof Usage['messages']): string =>
    `${(sum(({ messages }) => messages[kind]) / written).toFixed(1)} ${kind}`;
  const cores = sum(({ cpuMicroseconds }) => cpuMicroseconds) / 1000 / elapsedMs;
  console.log(
    `${size} nodes, ${busy.size} busy databases, cap ${cap}: ${rate.toFixed(1)} writes/s`,
  );
  console.log(`  % of the cap: ${usages.map((one) => Math.round(100 * one.busy)).join(' ')}`);
  console.log(
    `  messages per write: ${(['write', 'log', 'control'] as const).map(perWrite).join(', ')}`,
  );
  console.log(`  the nodes used ${cores.toFixed(2)} cores`);
}

/** Creates the databases. Returns their names, ordered by team. */
async function prepare(root: Quorlite): Promise<string[]> {
  await createDatabases(root);
  const all = (await root.databases.list())
    .filter(({ settings }) => settings.copies > 0)
    .sort((a, b) => String(a.nodes).localeCompare(String(b.nodes)));
  const names = all.map(({ name }) => name);
  await inTurns(names.length, 8, (at) =>
    root.database(itemAt(names, at)).execute('CREATE TABLE t AS SELECT 0 AS v'),
  );
  return names;
}

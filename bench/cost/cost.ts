/** Counts the work of one request on each node. Unlike times, counts show small changes. */
import { mkdtemp } from 'node:fs/promises';
import { connect } from 'node:net';
import path from 'node:path';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';

import { formatNumber, formatTable } from '../../src/cli/bench/table.ts';
import type { LoadProcess } from '../rounds.ts';
import { findRoles, type Roles, type ServerNode, targetOf } from '../systems/cluster.ts';
import { prepareCluster } from '../systems/fixture.ts';
import { startQuorlite } from '../systems/quorlite.ts';
import { HranaClient } from '../transactions/hrana-client.ts';
import { selectRows } from '../workloads/all.ts';
import type { Workload } from '../workloads/workload.ts';
import type { Counts } from './counted-node.ts';

/** The work of one node for one request. */
export interface Cost extends Omit<Counts, 'calls'> {
  readonly row: string;
  readonly node: string;
  readonly calls: number;
  /** The calls of the functions that most requests run, by `file name`. */
  readonly functions: Readonly<Record<string, number>>;
}

const PROGRAM = fileURLToPath(new URL('./counted-node.ts', import.meta.url));
const ROWS = ['insert/leader/1', 'insert/leader/64', 'insert/follower/1', 'read/none/bound/1'];
const REQUESTS_MIN = 1000;
const PART_MS = 500;
const TRANSACTIONS = 300;

interface CostSettings {
  readonly directory: string;
  readonly load: LoadProcess;
  readonly signal: AbortSignal;
}

/** Counts on three nodes that run the sources. It needs Linux. */
export async function measureCosts(settings: CostSettings): Promise<readonly Cost[]> {
  const { load, signal } = settings;
  const directory = await mkdtemp(path.join(settings.directory, 'cost-'));
  const plain = { name: 'quorlite', nodes: 3, syncDelayMs: 0, tls: null };
  await using cluster = await startQuorlite({ ...plain, directory, program: PROGRAM });
  await prepareCluster(cluster, signal);
  const take = async ({ pid }: ServerNode): Promise<Counts> =>
    (await json(connect(path.join(directory, `counts-${pid}`)))) as Counts;
  const costs: Cost[] = [];
  const count = async (row: string, send: (roles: Roles) => Promise<number>): Promise<void> => {
    const roles = await findRoles(cluster, signal);
    const nodes = [roles.leader, ...roles.followers];
    await send(roles);
    await Promise.all(nodes.map(take));
    const requests = await send(roles);
    for (const [at, counts] of (await Promise.all(nodes.map(take))).entries())
      costs.push({ row, node: at === 0 ? 'leader' : `follower ${at}`, ...per(requests, counts) });
  };
  for (const workload of selectRows(ROWS, false).workloads)
    await count(workload.name, (roles) => sendRequests(load, roles, workload));
  await count('transaction', sendTransactions);
  return costs;
}

/** Formats the costs as a table. */
export function formatCosts(costs: readonly Cost[]): string {
  const head = ['one request', 'node', 'calls', 'functions', 'files', 'KiB', 'reads', 'writes'];
  const lines = costs.map(({ row, node, calls, functions, allocatedBytes, reads, writes }) => [
    row,
    node,
    formatNumber(calls, 0),
    String(Object.keys(functions).length),
    String(new Set(Object.keys(functions).map((name) => name.split(' ')[0])).size),
    formatNumber(allocatedBytes / 1024, 1),
    formatNumber(reads, 2),
    formatNumber(writes, 2),
  ]);
  return formatTable(head, lines);
}

function per(requests: number, counts: Counts): Omit<Cost, 'row' | 'node'> {
  const all = Object.entries(counts.calls).flatMap(([file, byName]) =>
    Object.entries(byName).map(([name, calls]) => [`${file} ${name}`, calls / requests] as const),
  );
  return {
    calls: all.reduce((sum, [, calls]) => sum + calls, 0),
    functions: Object.fromEntries(all.filter(([, calls]) => calls > 0.5)),
    allocatedBytes: counts.allocatedBytes / requests,
    reads: counts.reads / requests,
    writes: counts.writes / requests,
  };
}

async function sendRequests(load: LoadProcess, roles: Roles, workload: Workload): Promise<number> {
  const { target } = targetOf(roles, workload.role);
  let requests = 0;
  while (requests < REQUESTS_MIN) {
    const job = { ...workload, target, warmUpMs: 0, measureMs: PART_MS, pids: [] };
    const report = await load.ask(job);
    if (report.kind === 'failed')
      throw new Error(`Cannot count ${workload.name}: ${report.message}`);
    requests += report.result.acknowledged;
  }
  return requests;
}

/** Each has four requests over Hrana: it begins, reads, writes and commits. */
async function sendTransactions({ leader }: Roles): Promise<number> {
  const client = await HranaClient.open(leader.target);
  for (let n = 0; n < TRANSACTIONS; n++) {
    await client.ask(['BEGIN IMMEDIATE']);
    const age = await client.ask(['SELECT age FROM item WHERE id = 1']);
    await client.ask(['UPDATE item SET age = ? WHERE id = 1', age + 1]);
    await client.ask(['COMMIT']);
  }
  client.close();
  return TRANSACTIONS;
}

/**
 * Runs calls of unmodified clients against each fault, on three real nodes. A call that reports
 * success must have stored its row exactly once. `FAILURES_REPORT=FILE` appends each cell to FILE.
 */
import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import { findFreePorts } from '../../../src/base/net/free-ports.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { localCluster } from '../../../src/cli/processes.ts';
import { connect } from '../../../src/sdk/remote/index.ts';
import { FaultCluster, STABLE_LEADER } from '../../fault/cluster.ts';
import { isolatedTest } from '../../fault/isolated.ts';
import { SmallDisk } from '../../fault/small-disk.ts';
import { isAcknowledged, send } from '../../fault/sql.ts';
import { type Call, type Calls, CRASHED, STATEMENT_FAILED } from './calls.ts';
import { isRightError } from './errors.ts';
import { BODY_BYTES_MAX, type Fault, FAULTS, type Scene, untilWrites } from './faults.ts';
import { startRelay } from './relay.ts';

/** How a cell can be wrong. */
export type Flaw = 'hides the failure' | 'stores twice' | 'stores a refused row' | 'wrong error';

/** The rows of the table. */
export interface FailureTable {
  /** `import.meta.filename` of the test. */
  readonly file: string;
  readonly name: string;
  readonly open: (ending: AsyncDisposableStack, directory: string) => Calls | Promise<Calls>;
  /** The clients' own flaws, as `CALL, FAULT: FLAW`. The manual lists each, so each must occur. */
  readonly flaws: readonly `${string}: ${Flaw}`[];
}

interface Cell {
  readonly call: string;
  readonly fault: Fault;
  readonly error: string | null;
}

const LONG_MS = 30_000;
const HANGS_MS = 90_000;
const DISK_MIB = 128;

/** Declares the test. */
export function testFailures(table: FailureTable): void {
  const { file, name } = table;
  const needs = 'mount -t tmpfs -o size=1m tmpfs /tmp';
  isolatedTest({ file, name, own: 'mounts', needs, scenario: () => runTable(table) });
}

async function runTable({ open, flaws }: FailureTable): Promise<void> {
  await using ending = new AsyncDisposableStack();
  const nodes = await startNodes(ending);
  const { cluster, root } = nodes;
  const calls = await open(ending, cluster.directory);
  const found = new Map<string, string | null>();
  const report = process.env['FAILURES_REPORT'];
  for (const fault of FAULTS) {
    const { at: leader } = await cluster.leader();
    const scene = { ...nodes, leader, follower: (leader + 1) % 3 };
    for (const cell of await runColumn(scene, fault, calls)) {
      const { call, error } = cell;
      const rows = await rowsOf(root, idOf(call, fault));
      const flaw = flawOf(cell, rows);
      if (flaw !== null) found.set(`${call}, ${fault.name}: ${flaw}`, error);
      if (report) appendFileSync(report, `${JSON.stringify([call, fault.name, rows, error])}\n`);
    }
  }
  const unexpected = [...found].filter(([flaw]) => !flaws.some((known) => known === flaw));
  const missing = flaws.filter((flaw) => !found.has(flaw));
  assert.deepEqual({ unexpected, missing }, { unexpected: [], missing: [] });
  for (const { text } of cluster.lines) assert.doesNotMatch(text, /request has a mistake/);
}

/** Returns when the fault has ended, and no write is left in the follower's queue. */
async function runColumn(scene: Scene, fault: Fault, calls: Calls): Promise<readonly Cell[]> {
  const chosen = Object.entries(calls).filter(([name]) => appliesTo(name, fault));
  const cells: Cell[] = [];
  // First calls load code. Together, they could stall a transaction beyond its idle limit.
  const groups = fault.outcome === 'success' ? chosen.map((call) => [call]) : [chosen];
  const callAll = async (): Promise<void> => {
    for (const group of groups)
      cells.push(...(await Promise.all(group.map((call) => runCell(scene, fault, call)))));
  };
  await (fault.around?.(scene, callAll) ?? callAll());
  await untilWrites(scene.cluster, null);
  const flush = `${scene.cluster.url(scene.follower)}/db/execute?queue&wait`;
  assert.ok(isAcknowledged(await send(flush, '[]', LONG_MS)));
  return cells;
}

function appliesTo(call: string, { query, value, spares }: Fault): boolean {
  return (isRead(call) ? query : value) !== undefined && spares?.test(call) !== true;
}

function flawOf({ call, fault, error }: Cell, rows: number): Flaw | null {
  const { outcome } = fault;
  if (rows > 1) return 'stores twice';
  if (error === null) {
    const maySucceed = outcome === 'success' || outcome === 'either';
    return maySucceed && (isRead(call) || rows === 1) ? null : 'hides the failure';
  }
  if (outcome === 'success' || !isRightError(call, fault, error)) return 'wrong error';
  if (outcome === 'refused') return rows > 0 ? 'stores a refused row' : null;
  return error.includes(STATEMENT_FAILED) ? 'wrong error' : null;
}

async function runCell(scene: Scene, fault: Fault, [name, call]: [string, Call]): Promise<Cell> {
  const { timeoutMs = LONG_MS, minIndex = 0 } = fault;
  const { http, args } = scene.cluster.node(scene.follower).spec;
  const address = name.startsWith('gRPC') ? args[args.indexOf('--grpc') + 1] : http;
  const id = idOf(name, fault);
  let mayBreak = fault.losesAnswer === true;
  using relay = await startRelay({
    port: Number(address?.split(':')[1]),
    query: `timeout=${timeoutMs}ms${minIndex > 0 ? `&level=none&min_index=${minIndex}` : ''}`,
    breaks: async () => {
      if (!mayBreak || (await rowsOf(scene.root, id)) === 0) return false;
      mayBreak = false;
      return true;
    },
  });
  const insert = `INSERT INTO t VALUES ('${id}', ${fault.value})`;
  const sql = isRead(name) ? must(fault.query, () => 'no query') : insert;
  const calling = call({ url: relay.url, sql, timeoutMs, minIndex }).then(() => null, textOf);
  const error = await Promise.race([calling, pause(HANGS_MS, undefined, { ref: false })]);
  assert.ok(error !== undefined, `${name} does not end with ${fault.name}`);
  assert.ok(error?.includes(CRASHED) !== true, `${name} crashes with ${fault.name}`);
  assert.ok(!mayBreak, `${name} has lost no answer: ${error}`);
  return { call: name, fault, error };
}

async function startNodes(
  ending: AsyncDisposableStack,
): Promise<Pick<Scene, 'cluster' | 'disks' | 'root'>> {
  const ports = await findFreePorts(9);
  const args = [...STABLE_LEADER, '--max-body', String(BODY_BYTES_MAX)];
  const disks: SmallDisk[] = [];
  const cluster = await FaultCluster.start((directory) =>
    localCluster({ directory, ports: ports.slice(0, 6), args }).map((spec, at) => {
      mkdirSync(spec.directory, { recursive: true });
      disks.push(new SmallDisk(spec.directory, DISK_MIB));
      return { ...spec, args: [...spec.args, '--grpc', `127.0.0.1:${ports[6 + at]}`] };
    }),
  );
  ending.use(cluster);
  for (const disk of disks) ending.use(disk);
  await using anonymous = connect({ nodes: cluster.urls });
  await anonymous.execute('CREATE TABLE t (id TEXT, value)');
  await anonymous.users.add('*', { perms: ['all'] });
  await anonymous.users.add('root', { perms: ['all'] });
  const token = await anonymous.users.addToken('root', 'test');
  await cluster.ready();
  return { cluster, disks, root: ending.use(connect({ nodes: cluster.urls, token })) };
}

async function rowsOf(root: Scene['root'], id: string): Promise<number> {
  return (await root.query('SELECT 1 FROM t WHERE id = ?', [id], { level: 'linearizable' })).length;
}

function isRead(call: string): boolean {
  return call.endsWith('read');
}

/** Errors quote SQL, so an id has none of the words that they are searched for. */
function idOf(call: string, { name }: Fault): string {
  return Buffer.from(call + name).toString('base64');
}

function textOf(error: unknown): string {
  const text = String(error).replaceAll(/x{100,}/g, '…');
  return error instanceof Error && error.cause instanceof Error
    ? `${text}: ${textOf(error.cause)}`
    : text;
}

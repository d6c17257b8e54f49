// Tier: long

/** Nodes whose disks report little room. `test/volume/refusals.test.ts` has real small disks. */

import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { after, beforeEach, test } from 'node:test';

import { NodeDisk } from '../../src/base/disk/node-disk.ts';
import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import { NO_BYTES } from '../../src/base/pure/bytes.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import { problemsOf, withProblems } from '../../src/base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { PAGE_BYTES } from '../../src/sqlite/pages/base-file.ts';
import {
  decodePageOutcome,
  NUMBER_BYTES,
  type PageRequest,
  workOfPages,
} from '../../src/sqlite/request/page-change.ts';
import { TestCluster, until } from './nodes.ts';

const MIB = 1_048_576;
const FILE_MIB = 40;
const TIMEOUT_MS = 30_000;

/** This does not hold the file, but is above the mark at which a node refuses all writes. */
const SHORT_MIB = 44;

class ShortDisk extends NodeDisk {
  freeMib = Infinity;

  override freeBytes(path: string): number {
    return Math.min(super.freeBytes(path), this.freeMib * MIB);
  }
}

const root = await mkdtemp(join(tmpdir(), 'quorlite-test-'));
const disks = [new ShortDisk(), new ShortDisk(), new ShortDisk()];
const logger = withProblems(silentLogger, SYSTEM_CLOCK);
const options = { historyBytesMax: 1024 * MIB };
const cluster = new TestCluster(root, await findFreePorts(disks.length), options);
after(() => cluster[Symbol.asyncDispose]());
const founding = { join: disks.map((_, at) => cluster.peerAddress(at)), bootstrapExpect: 3 };
await Promise.all(
  disks.map((disk, at) =>
    cluster.open(at, { ...founding, ports: { disk }, ...(at === 0 && { logger }) }),
  ),
);
await cluster.leader();
const { databases } = cluster.node(0);
const file = join(root, 'large.db');
const pages = await makeFile();

beforeEach(() => leaveFree(Infinity, Infinity));

test("a driver's transaction is refused if no majority has room, which is a problem", async () => {
  await create('one');
  const commit = await stage('one');
  leaveFree(Infinity, SHORT_MIB);
  const message = /needs 41 MiB on a majority, and n[23] has 3\d MiB/;
  await assert.rejects(commit(), { code: 'disk-full', message });
  assert.match(await problemOf('one'), /the disk of n[23] had room for only 1\d MiB of new/);
  assert.ok((await databases.find('one')).status().databaseBytes < MIB);
});

test("a driver's transaction for which its leader has no room is a problem", async () => {
  await create('own');
  leaveFree(SHORT_MIB, Infinity);
  const staged = stage('own');
  await assert.rejects(staged, { code: 'disk-full', message: /\d+ bytes are free/ });
  assert.match(await problemOf('own'), /the disk of n1 had room for only 1\d MiB of new/);
});

test('of two transactions that fit only alone, one is refused', async () => {
  await create('first');
  await create('second');
  const commits = [await stage('first'), await stage('second')];
  leaveFree(Infinity, 2 * FILE_MIB);
  const outcomes = await Promise.allSettled(commits.map((commit) => commit()));
  assert.deepEqual(outcomes.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
});

test('a load, a fork and a restore that are refused for room are problems', async () => {
  await databases.load('source', createReadStream(file));
  await databases.fork('source', 'dropped');
  await databases.drop('dropped', TIMEOUT_MS);
  leaveFree(SHORT_MIB, SHORT_MIB);
  const requests = [
    ['load', 'loaded', () => databases.load('loaded', createReadStream(file))],
    ['fork', 'source', () => databases.fork('source', 'forked')],
    ['restore', 'dropped', () => databases.restore('dropped', { at: null })],
  ] as const;
  for (const [verb, name, send] of requests) {
    await assert.rejects(send(), { code: 'disk-full' }, verb);
    const problem = await problemOf(name);
    assert.ok(problem.startsWith(`A request to ${verb} the database ${name} was refused`), problem);
    assert.match(problem, /\d+ MiB/);
  }
});

function leaveFree(leaderMib: number, followerMib: number): void {
  for (const [at, disk] of disks.entries()) disk.freeMib = at === 0 ? leaderMib : followerMib;
}

/** Writes a SQLite file, and returns its pages as a driver sends them. */
async function makeFile(): Promise<Buffer> {
  const database = new DatabaseSync(file);
  database.exec(`CREATE TABLE t (a); INSERT INTO t VALUES (zeroblob(${FILE_MIB * MIB}))`);
  database.close();
  const content = await readFile(file);
  const pieces: Buffer[] = [];
  for (let at = 0; at < content.length; at += PAGE_BYTES) {
    const number = Buffer.alloc(NUMBER_BYTES);
    number.writeUInt32LE(at / PAGE_BYTES + 1);
    pieces.push(number, content.subarray(at, at + PAGE_BYTES));
  }
  return Buffer.concat(pieces);
}

/** Creates a database that the first node leads. */
async function create(name: string): Promise<void> {
  await databases.create(name, TIMEOUT_MS);
  const database = await databases.find(name);
  await database.caughtUp(TIMEOUT_MS);
  if (database.leader()?.id !== 'n1') await database.transferLeadership('n1', TIMEOUT_MS);
}

/** Sends the file's pages in a transaction. Returns the function that commits it. */
async function stage(name: string): Promise<() => Promise<void>> {
  const database = await databases.find(name);
  let transaction: string | null = null;
  const send = async (request: PageRequest): Promise<void> => {
    const terms = { timeoutMs: TIMEOUT_MS, forward: true, mayStayOpen: true };
    const work = workOfPages(request);
    const reply = await database.execute({ ...terms, work, ...(transaction && { transaction }) });
    transaction = reply.transaction;
    decodePageOutcome(reply.body);
  };
  await send({ kind: 'lock', writer: 0 });
  const partBytes = 256 * (NUMBER_BYTES + PAGE_BYTES);
  for (let at = 0; at < pages.length; at += partBytes) {
    const part = pages.subarray(at, at + partBytes);
    await send({ kind: 'part', pages: part, rows: NO_BYTES, isLast: false });
  }
  return () => send({ kind: 'part', pages: NO_BYTES, rows: NO_BYTES, isLast: true });
}

/** Returns the message of the first node's problem with a database. */
async function problemOf(name: string): Promise<string> {
  const { message } = await until(`a problem of ${name}`, () => {
    const reports = problemsOf(logger).reportsOf('refused-for-room');
    return reports.find(({ subject }) => subject === name) ?? null;
  });
  return must(message, () => 'The problem has no message');
}

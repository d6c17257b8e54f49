// Tier: long
// Guards data: a write could differ from that of SQLite.

/**
 * Sends random requests to a cluster and to `node:sqlite`, and compares every result and error. A
 * copy that follows the cluster's change stream must stay equal to the reference too.
 * `PROPERTY_SEED` selects other histories, and `HISTORIES` sets their number. `HISTORY` starts at
 * the path that a failure has printed, and `SHRINK=0` reports a failure without shortening it.
 */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { inspect } from 'node:util';

import * as fc from 'fast-check';

import { type GiveUp, shortenBudgets } from '../../sim/common/budgets.ts';
import { below, type Random, Sfc32 } from '../../src/base/pure/prng.ts';
import { TransactionReader } from '../../src/database/changes/transactions.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { NO_BOUNDS, type Reply } from '../../src/database/requests/request.ts';
import { SHORT_TEXT_LENGTH } from '../../src/sqlite/execute/statements.ts';
import type { Work } from '../../src/sqlite/request/command.ts';
import { formatToNumber, PLAIN_FORMAT } from '../../src/sqlite/result/format.ts';
import { readTyped, type TypedResult } from '../../src/sqlite/result/typed-reader.ts';
import { randomTexts } from '../logic/random-sql.ts';
import { type Answer, isError, Reference, UNSPECIFIED } from '../logic/reference.ts';
import { Subscriber } from '../logic/subscriber.ts';
import { TestCluster, until } from './nodes.ts';
import { requireEqual, workOf } from './sql.ts';

const NODES = 3;
const STEPS_MAX = 300;
const TIMEOUT_MS = 60_000;
const FORMAT = formatToNumber({ ...PLAIN_FORMAT, protocol: 'typed' });

/** A text that is too long for the main thread. The texts after it run on a worker thread. */
const TO_WORKER = `/*${' '.repeat(SHORT_TEXT_LENGTH)}*/`;

/** Follows SQLite's message if a statement misses a temporary table of an earlier request. */
const CAUSE = /(?<=^no such table: \S+)\. A temporary table of that name was discarded.*/;

const EMPTY = [
  'PRAGMA foreign_keys = OFF',
  'PRAGMA recursive_triggers = OFF',
  'PRAGMA user_version = 0',
  ...['v1', 'v2', 't3'].map((name) => `DROP VIEW IF EXISTS ${name}`),
  ...['t1', 't2', 't3', 'sqlite_stat1'].map((name) => `DROP TABLE IF EXISTS ${name}`),
  'CREATE TABLE t1(a INTEGER PRIMARY KEY AUTOINCREMENT, b, c)',
  'CREATE TABLE t2(a INTEGER PRIMARY KEY, b REFERENCES t1(a))',
  'PRAGMA foreign_keys = ON',
];

const CONTENT = [
  'SELECT type, name, sql FROM sqlite_schema ORDER BY name',
  ...['t1', 't2', 't3', 'sqlite_sequence'].map((name) => `SELECT * FROM ${name}`),
  'PRAGMA integrity_check',
];

/** A request for the node with the index `node`. Its texts from `moves` on run on a worker. */
interface Request {
  readonly node: number;
  readonly texts: readonly string[];
  readonly moves: number | null;
  /** Decides where the request gives up on the main thread. */
  readonly seed?: number;
}

type Step =
  | ({ readonly kind: 'write' | 'batch' | 'read' | 'read-snapshot' } & Request)
  | { readonly kind: 'lead' | 'snapshot' | 'checkpoint'; readonly node: number }
  | { readonly kind: 'record'; readonly changes: boolean };

/** Draws the budgets of the current request. */
let budgets: Random = new Sfc32(0, 0);

test('random requests give the results of SQLite on every thread, node and leader', async (t) => {
  const givenUp: Record<GiveUp, number> = { step: 0, 'page read': 0 };
  t.after(shortenBudgets({ percent: 70, random: () => budgets, onGiveUp: (at) => givenUp[at]++ }));
  const transactionLimits = { idleMs: 50_000, totalMs: 600_000 };
  await using cluster = await TestCluster.start(NODES, { transactionLimits });
  for (const node of cluster.nodes)
    void node?.stopped.then(
      (error) => error && t.diagnostic(`A node has stopped: ${inspect(error)}`),
    );
  using reference = new Reference(join(cluster.root, 'reference.db'));
  const comparison = new Comparison(cluster, reference);
  const step = fc.noShrink(fc.noBias(fc.nat())).map((seed) => stepOf(new Sfc32(seed, 0)));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: STEPS_MAX, size: 'max' }), (steps) =>
      comparison.run(steps),
    ),
    {
      seed: Number(process.env['PROPERTY_SEED'] ?? 1),
      numRuns: Number(process.env['HISTORIES'] ?? 25),
      path: process.env['HISTORY'] ?? '',
      endOnFailure: process.env['SHRINK'] === '0',
    },
  );
  await requireEqual(cluster.node(0).database);
  const { results, errors, changes } = comparison;
  t.diagnostic(`${results} results, ${errors} errors and ${changes} changes were equal`);
  t.diagnostic(`requests gave up at ${givenUp.step} steps and ${givenUp['page read']} page reads`);
  assert.ok(results > errors && errors > 0, 'most statements must be valid, and some invalid');
  assert.ok(changes > 0 && givenUp.step > 0 && givenUp['page read'] > 0);
});

function stepOf(random: Random): Step {
  const node = below(random, NODES);
  const request = (kind: 'batch' | 'write' | 'read'): Request => {
    const texts = randomTexts(random, kind);
    const moves = below(random, 3) === 0 ? below(random, texts.length) : null;
    return { node, texts, moves, seed: below(random, 1_000_000) };
  };
  const percent = below(random, 100);
  if (percent < 55) return { kind: 'write', ...request('write') };
  if (percent < 65) return { kind: 'batch', ...request('batch') };
  if (percent < 88) return { kind: 'read', ...request('read') };
  if (percent < 94) return { kind: 'read-snapshot', ...request('read') };
  if (percent < 96) return { kind: 'snapshot', node };
  if (percent < 98) return { kind: 'lead', node };
  return percent < 99 ? { kind: 'checkpoint', node } : { kind: 'record', changes: node > 0 };
}

/** One client of a cluster, which repeats everything on the reference. */
class Comparison {
  results = 0;
  errors = 0;
  changes = 0;
  readonly #cluster: TestCluster;
  readonly #reference: Reference;
  #transaction: string | null = null;
  #snapshot: { token: string; expected: ReturnType<Reference['snapshot']> } | null = null;
  /** The copy, and the log index up to which it has the changes. Null while none are recorded. */
  #following: { subscriber: Subscriber; after: number } | null = null;

  constructor(cluster: TestCluster, reference: Reference) {
    this.#cluster = cluster;
    this.#reference = reference;
  }

  /** Empties the database, runs a history, and compares the content of every node. */
  async run(steps: readonly Step[]): Promise<void> {
    try {
      await this.#take({ kind: 'record', changes: false });
      this.#reference.write(EMPTY);
      await this.#execute({ node: 0, texts: EMPTY, moves: null }, false);
      await this.#take({ kind: 'record', changes: true });
      for (const step of steps) await this.#take(step);
      for (let node = 0; node < NODES; node++)
        await this.#take({ kind: 'read', node, texts: CONTENT, moves: null });
    } finally {
      this.#abandon();
      this.#release();
    }
  }

  async #take(step: Step): Promise<void> {
    const reference = this.#reference;
    switch (step.kind) {
      case 'write':
      case 'batch': {
        const isAtomic = step.kind === 'batch' && !reference.isOpen;
        const expected = reference[isAtomic ? 'writeAtomically' : 'write'](step.texts);
        const reply = await this.#execute(step, isAtomic);
        this.#compare(step, reply, expected);
        assert.equal(this.#transaction !== null, reference.isOpen, 'whether a transaction is open');
        if (!reference.isOpen) await this.#follow(step.node, reply.index);
        return;
      }
      case 'read': {
        using snapshot = reference.snapshot();
        this.#compare(step, await this.#query(step, {}), snapshot.read(step.texts));
        return;
      }
      case 'snapshot': {
        this.#release();
        const request = { node: step.node, texts: ['SELECT 1'], moves: null };
        const { transaction: token } = await this.#query(request, { mayStayOpen: true });
        this.#snapshot = { token: token ?? '', expected: reference.snapshot() };
        return;
      }
      case 'read-snapshot': {
        if (this.#snapshot === null) return;
        const { token, expected } = this.#snapshot;
        const reply = await this.#query(step, { transaction: token, mayStayOpen: true });
        this.#snapshot.token = reply.transaction ?? '';
        this.#compare(step, reply, expected.read(step.texts));
        return;
      }
      case 'lead':
        this.#abandon();
        await this.#lead(step.node);
        return;
      case 'checkpoint':
        await this.#database(step.node).compact();
        return;
      case 'record':
        await this.#record(step.changes);
    }
  }

  async #record(changes: boolean): Promise<void> {
    // A change of settings waits for the open transaction.
    this.#abandon();
    await this.#cluster.node(0).databases.configure('main', { changes }, TIMEOUT_MS);
    if (changes && this.#following !== null) return;
    this.#following?.subscriber[Symbol.dispose]();
    this.#following = null;
    if (!changes) return;
    const { index: after } = await this.#query({ node: 0, texts: ['SELECT 1'], moves: null }, {});
    this.#following = { subscriber: new Subscriber(this.#reference.committed), after };
  }

  /** Gives the copy the changes up to `index` that a node has, and compares it. */
  async #follow(node: number, index: number): Promise<void> {
    const following = this.#following;
    if (following === null) return;
    const reader = new TransactionReader({ index: 0, count: 0 }, () => true, true);
    while (following.after < index) {
      const request = { after: following.after, timeoutMs: 10 };
      const { records, through } = await this.#database(node).changes(request);
      const transactions = records.flatMap((record) => [...reader.read(record)]);
      const changes = transactions.flatMap((transaction) => transaction.changes);
      for (const change of changes) following.subscriber.take(change);
      this.changes += changes.length;
      following.after = through;
    }
    assert.ok(!reader.isInTransaction, 'the stream ends within a transaction');
    following.subscriber.compare(this.#reference.committed);
  }

  async #execute(request: Request, isAtomic: boolean): Promise<Reply> {
    const reply = await this.#database(request.node).execute({
      work: { ...requestOf(request), transaction: isAtomic },
      timeoutMs: TIMEOUT_MS,
      forward: true,
      mayStayOpen: !isAtomic,
      ...(this.#transaction === null ? {} : { transaction: this.#transaction }),
    });
    this.#transaction = reply.transaction;
    return reply;
  }

  #query(request: Request, options: { transaction?: string; mayStayOpen?: true }): Promise<Reply> {
    return this.#database(request.node).query({
      ...NO_BOUNDS,
      ...options,
      work: requestOf(request),
      level: 'linearizable',
      timeoutMs: TIMEOUT_MS,
      forward: true,
    });
  }

  #compare({ texts, moves }: Request, { body }: Reply, expected: readonly (Answer | null)[]): void {
    const all = readTyped(body, true);
    const results = moves === null ? all : all.toSpliced(moves, 1);
    assert.deepEqual(
      results.map((result, at) => [texts[at], answerOf(result, expected[at], texts[at] ?? '')]),
      expected.map((answer, at) => [texts[at], answer]),
    );
    const errors = expected.filter(isError).length;
    this.errors += errors;
    this.results += expected.filter((answer) => answer !== UNSPECIFIED).length - errors;
  }

  /** Makes a node the leader. Another node may win an election in between. */
  async #lead(node: number): Promise<void> {
    await until(`node ${node} to lead`, async () => {
      if (node === (await this.#cluster.leader())) return true;
      const transfer = this.#database(node).transferLeadership(`n${node + 1}`, TIMEOUT_MS);
      return transfer.then(
        () => null,
        () => null,
      );
    });
  }

  /** Rolls back the open write transaction, if there is one. */
  #abandon(): void {
    if (this.#transaction !== null) this.#database(0).abandon(this.#transaction);
    this.#transaction = null;
    this.#reference.end();
  }

  /** Ends the open read transaction, if there is one. */
  #release(): void {
    if (this.#snapshot === null) return;
    this.#database(0).abandon(this.#snapshot.token);
    this.#snapshot.expected[Symbol.dispose]();
    this.#snapshot = null;
  }

  #database(node: number): Database {
    return this.#cluster.node(node).database;
  }
}

/** Call it when the request is sent. */
function requestOf({ texts, moves, seed = 0 }: Request): Work {
  budgets = new Sfc32(seed, 1);
  const sent = moves === null ? texts : texts.toSpliced(moves, 0, TO_WORKER);
  return { ...workOf(sent, { rows: true }), format: FORMAT };
}

/** Returns those fields of a result that `expected` specifies. */
function answerOf(result: TypedResult, expected: Answer | null | undefined, text: string): unknown {
  if (result.kind === 'error')
    return { error: result.message.replace(CAUSE, ''), code: result.code };
  if (expected === UNSPECIFIED) return UNSPECIFIED;
  const isPlan = /(?:^|; )EXPLAIN[^;]*$/.test(text);
  const values = isPlan ? result.values.filter((_, at) => at % 4 === 3) : result.values;
  const specified = Object.entries(result).filter(([field]) => field in (expected ?? {}));
  return { ...Object.fromEntries(specified), values };
}

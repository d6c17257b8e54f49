/** Test helpers that run several state machines on one shared log, without a consensus protocol. */
import assert from 'node:assert/strict';

import { accountOf } from '../../base/disk/account.ts';
import type { MemoryDisk } from '../../base/disk/memory-disk.ts';
import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { Entry, Index } from '../../replication/raft/entry.ts';
import type {
  Exclusive,
  Executed,
  Finished,
  SnapshotOutcome,
} from '../../replication/replica/machine.ts';
import { parse, type TestStatement, statementOf } from '../../sqlite/execute/client.suite.ts';
import type { FunctionsFile } from '../../sqlite/functions/declare.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import { clock, openState, stateDisk, temporaryDirectory } from '../../sqlite/pages/state.suite.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { type DatabaseLimits, DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { loadModule } from '../../sqlite/wasm/module.ts';
import { failureOf } from '../state/failure.ts';
import { LongRunner } from '../state/long-runner.ts';
import type { LongRead, LongWork, LongWrite, Written } from '../state/long-work.ts';
import { RunnerThread } from '../state/runner-thread.ts';
import type { RunSource } from '../state/sequence.ts';
import { SharedSqlite } from '../state/shared-sqlite.ts';
import { DatabaseMachine } from './machine.ts';
import type { ExecutionOptions } from './options.ts';

export { clock } from '../../sqlite/pages/state.suite.ts';

/** The execution options of a test request. */
export type Options = Partial<Pick<Work, 'rows' | 'transaction'>>;

/** Builds a client request from SQL statements. */
export function workOf(said: readonly TestStatement[], options: Options = {}): Work {
  const statements = said.map(statementOf);
  return { transaction: false, rows: false, format: 1, ...options, statements };
}

/** Runs worker jobs on this thread, when the test calls `run`. */
class HeldWork implements LongWork {
  /** Pending jobs. Each function runs its job, or fails it with `failure`. */
  readonly #jobs: ((failure: Error | null) => void)[] = [];
  readonly #make: () => LongRunner;
  #runner: LongRunner | null = null;

  constructor(make: () => LongRunner) {
    this.#make = make;
  }

  read(job: LongRead, timeoutMs: number, settle: Settle<Uint8Array>): () => void {
    this.#hold((runner) => runner.read(job, timeoutMs), settle);
    return () => {};
  }

  write(job: LongWrite, timeoutMs: number, settle: Settle<Written>): () => void {
    this.#hold((runner) => runner.write(job, timeoutMs), settle);
    return () => {};
  }

  backup(): never {
    throw new Error('Backups require a real worker thread');
  }

  abandonWrite(): void {}

  /** Runs all pending jobs. */
  run(): void {
    for (const job of this.#jobs.splice(0)) job(null);
  }

  /** Fails all pending jobs, as if the thread had crashed. */
  fail(error: Error): void {
    for (const job of this.#jobs.splice(0)) job(error);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #hold<T>(job: (runner: LongRunner) => T, { resolve, reject }: Settle<T>): void {
    this.#jobs.push((failure) => {
      let result: T;
      try {
        if (failure !== null) throw failure;
        this.#runner ??= this.#make();
        result = job(this.#runner);
      } catch (error) {
        reject(failureOf(error));
        return;
      }
      resolve(result);
    });
  }
}

/** Options of `TestNode`. */
export interface TestNodeOptions {
  /** The disk from which the node loads its database. */
  readonly disk: MemoryDisk;
  /** The memory limit for cached and changed database pages. */
  readonly memoryBytes: number;
  readonly spillPath: string;
  readonly writeTimeoutMs: number;
  readonly functions: FunctionsFile;
  readonly isInternal: boolean;
  readonly mayStayBehind: boolean;
  readonly runSource: RunSource;
  /** The thread of the default runner. Default: one of its own. */
  readonly thread: RunnerThread;
  /** Creates the runner for long jobs. By default, jobs wait until the test calls `work.run()`. */
  readonly makeLongWork: (versions: PageVersions, main: MainFile) => LongWork;
}

/** Returns what the runners of one thread share. */
export function runnerThread(): RunnerThread {
  return new RunnerThread({ module: loadModule(), entryBytes: 2 ** 16, clock });
}

/** A state machine with its own in-memory disk. */
export class TestNode {
  readonly disk: MemoryDisk;
  readonly machine: DatabaseMachine;
  /** Directory for temporary files. */
  readonly directory: string = temporaryDirectory();
  limits: DatabaseLimits = { ...DEFAULT_SETTINGS, changes: true };
  readonly fatal: Error[] = [];
  damages = 0;
  #work: HeldWork | null = null;
  readonly #thread: RunnerThread | undefined;

  constructor(given: Partial<TestNodeOptions> = {}) {
    const { disk = stateDisk(), memoryBytes = 2 ** 24, writeTimeoutMs = 10_000 } = given;
    const main = openState(disk);
    const { directory } = this;
    this.disk = disk;
    this.#thread = given.thread;
    this.machine = new DatabaseMachine({
      main,
      clock,
      logger: silentLogger,
      spillPath: given.spillPath ?? `${directory}/versions.tmp`,
      memoryBytes,
      spillBytesMax: 2 ** 28,
      writeTimeoutMs,
      limits: () => this.limits,
      isInternal: given.isInternal,
      runSource: given.runSource,
      account: given.mayStayBehind === true ? accountOf(disk) : undefined,
      sqlite: new SharedSqlite({ functions: given.functions ?? null }),
      makeLongWork: (versions) =>
        given.makeLongWork?.(versions, main) ?? this.#hold(versions, main),
    });
    this.machine.onFatal = (error) => void this.fatal.push(error);
    this.machine.onDamaged = () => void this.damages++;
  }

  get work(): HeldWork {
    return must(this.#work, () => 'Cannot run jobs manually: this node uses real workers');
  }

  /** Runs a read request. Returns its results, or an array with the error code if it fails. */
  read(said: readonly TestStatement[]): unknown[] {
    const answers: unknown[][] = [];
    const work = workOf(said, { rows: true });
    this.machine.query(
      { work, statementTimeoutMs: 0, timeoutMs: 10_000 },
      {
        resolve: (bytes) => void answers.push(parse(bytes)),
        reject: ({ code }) => void answers.push([code]),
      },
    );
    this.work.run();
    return must(answers[0], () => 'The query did not complete');
  }

  /** Returns the first value of a query, or the whole result if it has no rows. */
  value(sql: string): unknown {
    const [result] = this.read([sql]) as { readonly values?: unknown[][] }[];
    return result?.values?.[0]?.[0] ?? result;
  }

  /**
   * Returns the bytes of a snapshot. Nodes with equal snapshots have the same content, log index,
   * digest and settings.
   */
  copy(): Uint8Array {
    const path = '/data/compared';
    if (this.disk.exists(path)) this.disk.remove(path);
    assert.equal(this.snapshot(path).ok, true);
    return this.disk.readAll(path);
  }

  snapshot(path: string): SnapshotOutcome {
    const outcomes: SnapshotOutcome[] = [];
    this.machine.snapshot(path, (outcome) => void outcomes.push(outcome));
    clock.drain();
    return must(outcomes[0], () => 'snapshot() did not complete');
  }

  restore(path: string): Index {
    const indexes: Index[] = [];
    this.machine.restore(path, (index) => void indexes.push(index));
    clock.drain();
    return must(indexes[0], () => 'restore() did not complete');
  }

  persist(): Index {
    const indexes: Index[] = [];
    this.machine.persist((index) => void indexes.push(index));
    clock.drain();
    return must(indexes[0], () => 'persist() did not complete');
  }

  async close(): Promise<void> {
    let isClosed = false;
    void this.machine.close().then(() => (isClosed = true));
    while (!isClosed) {
      clock.drain();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  #hold(versions: PageVersions, main: MainFile): LongWork {
    this.#work = new HeldWork(() => {
      return new LongRunner(this.#thread ?? runnerThread(), {
        pages: versions.share,
        base: main,
        reader: versions.readers.add(),
        directory: this.directory,
      });
    });
    return this.#work;
  }
}

/** An INSERT that is large enough to need a worker thread and several log entries. */
export const LONG = `INSERT INTO t (b) WITH RECURSIVE n(x) AS (SELECT 1 UNION ALL SELECT x + 1
  FROM n WHERE x < 20) SELECT hex(randomblob(10000)) FROM n`;

/** Creates a group of `count` nodes whose database has one empty table, `t`. */
export function madeGroup(count = 2, given: Partial<TestNodeOptions> = {}): TestGroup {
  const group = new TestGroup(count, given);
  group.write(['CREATE TABLE t (a INTEGER PRIMARY KEY, b)']);
  group.commit();
  return group;
}

/** State machines that share one log. The test decides when entries are committed and applied. */
export class TestGroup {
  readonly nodes: TestNode[];
  /** The leader's log. Entries after `committed` can still be lost. */
  readonly log: Entry[] = [];
  committed: Index = 0;
  leader: TestNode;
  /** The part of the leader's last command that has not run yet. */
  rest: Exclusive | null = null;
  #term = 1;

  constructor(count: number, given: Partial<TestNodeOptions> = {}) {
    this.nodes = Array.from({ length: count }, () => new TestNode(given));
    this.leader = this.node(0);
  }

  node(at: number): TestNode {
    return must(this.nodes[at], () => `There is no node ${at}`);
  }

  /** Executes a whole request on the leader and appends its entries. Returns the results. */
  write(said: readonly TestStatement[], options?: Options): unknown[] {
    const results = this.execute(said, options);
    if (results !== null) return results;
    for (;;) {
      const finished = this.finishPart();
      this.append(finished.entries);
      if (finished.kind === 'whole') return parse(finished.result);
    }
  }

  /** Like `write`, but stops and returns null when a worker thread has to take over. */
  execute(said: readonly TestStatement[], options?: Options): unknown[] | null {
    const executed = this.start(workOf(said, options));
    assert(executed.kind !== 'refused');
    this.append([this.leader.machine.finish()]);
    return executed.kind === 'done' ? parse(executed.result) : null;
  }

  /** Executes a command on the leader, and keeps its `rest`. */
  start(work: Work, terms: ExecutionOptions = { mayStayOpen: false, key: null }): Executed {
    const executed = this.leader.machine.execute(work, clock.now() + 5000, terms);
    this.rest = executed.kind === 'exclusive' ? executed : null;
    return executed;
  }

  /** Runs `rest` without waiting for a worker. Returns a list that gets the outcome. */
  runRest(): Finished[] {
    const outcomes: Finished[] = [];
    must(this.rest, () => 'No exclusive command is waiting').run((finished) => {
      this.rest = finished.kind === 'part' ? finished.rest : null;
      outcomes.push(finished);
    });
    return outcomes;
  }

  /** Runs `rest`, on a worker if necessary, and returns its outcome. */
  finishPart(): Finished {
    const outcomes = this.runRest();
    this.leader.work.run();
    return must(outcomes[0], () => 'The thread returned no result');
  }

  /** Like `finishPart`, for the last part of a command. */
  finish(): Extract<Finished, { kind: 'whole' }> {
    const finished = this.finishPart();
    assert(finished.kind === 'whole');
    return finished;
  }

  /**
   * Appends the leader's entries to the log. Like the real replica, it takes the next entry from
   * the iterator before it appends the current one.
   */
  append(entries: Iterable<Uint8Array>): void {
    const iterator = entries[Symbol.iterator]();
    for (let next = iterator.next(); next.done !== true;) {
      const data = next.value;
      next = iterator.next();
      const index = this.log.length + 1;
      this.log.push({ index, term: this.#term, kind: 'normal', data });
      this.leader.machine.added(index);
    }
  }

  /** Commits the entries up to `index`, and applies them on every node. */
  commit(index: Index = this.log.length): void {
    this.committed = index;
    for (const node of this.nodes) this.catchUp(node);
  }

  catchUp({ machine }: TestNode, through: Index = this.committed): void {
    const entries = this.log.slice(machine.applied, through);
    if (entries.length === 0) return;
    const normal = entries.filter(({ kind }) => kind === 'normal');
    assert(machine.apply(normal, through));
  }

  /** Kills a node and restarts it from its last checkpoint. A leader stays the leader. */
  restart(at: number): TestNode {
    const { disk } = this.node(at);
    disk.kill();
    const node = new TestNode({ disk });
    if (this.nodes[at] === this.leader) this.leader = node;
    this.nodes[at] = node;
    return node;
  }

  /** Makes `node` the leader, and truncates the log to `kept` entries. */
  elect(node: TestNode, kept: Index = this.log.length): void {
    assert(kept >= this.committed);
    this.leader.machine.follow();
    this.log.length = kept;
    this.log.push({ index: kept + 1, term: ++this.#term, kind: 'noop', data: NO_BYTES });
    this.leader = node;
    this.commit();
  }

  /** Checks that all nodes have the same state. */
  compare(): void {
    this.commit();
    const copies = this.nodes.map((node) => Buffer.from(node.copy()));
    for (const [at, copy] of copies.entries()) {
      assert(copy.equals(copies[0] ?? copy), `the state of node ${at} differs from node 0`);
    }
    for (const { fatal, machine } of this.nodes) {
      assert.deepEqual([fatal, machine.digest], [[], this.leader.machine.digest]);
    }
  }
}

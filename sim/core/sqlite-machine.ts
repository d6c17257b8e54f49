/**
 * Runs the production SQLite state machine on the simulated disk. Work that normally runs on worker
 * threads runs on the main thread after a simulated delay.
 */

import { assert, must } from '../../src/base/pure/assert.ts';
import type { QuorliteError } from '../../src/base/pure/errors.ts';
import { silentLogger } from '../../src/base/pure/logger.ts';
import type { Settle } from '../../src/base/pure/settle.ts';
import { DatabaseMachine } from '../../src/database/machine/machine.ts';
import { decodeEntry, digestOf } from '../../src/database/state/entry.ts';
import { failureOf } from '../../src/database/state/failure.ts';
import { LongRunner } from '../../src/database/state/long-runner.ts';
import { RunnerThread } from '../../src/database/state/runner-thread.ts';
import { SharedSqlite } from '../../src/database/state/shared-sqlite.ts';
import type { Index } from '../../src/replication/raft/entry.ts';
import type { Executed } from '../../src/replication/replica/machine.ts';
import { MainFile } from '../../src/sqlite/pages/main-file.ts';
import type { PageVersions } from '../../src/sqlite/pages/versions.ts';
import { DEFAULT_SETTINGS } from '../../src/sqlite/request/database-settings.ts';
import { loadModule } from '../../src/sqlite/wasm/module.ts';
import { hashText } from '../common/random.ts';
import { temporaryDirectory } from '../common/temporary-directory.ts';
import { SimulatedWorkers } from '../common/workers.ts';
import {
  type ReadResult,
  DamagedError,
  type MachineKind,
  type MachineEnvironment,
  type ExecuteOptions,
  type SimulatedMachine,
  type KeptHistory,
} from './machine-kind.ts';
import type { Op, OpResult } from './model.ts';
import { beginRead } from './slow-reader.ts';
import { answerOfSql, queryOf, resultOfSql, serialOfSql, sqlOf, stepsOf } from './sql-dialect.ts';
import { isMultiRequest, type Step } from './work-encoding.ts';

/** The default database settings, except that row changes are recorded (change data capture). */
const LIMITS = { ...DEFAULT_SETTINGS, changes: true };

/**
 * Limits on the memory that holds database pages; each database picks one at random. The smaller
 * limit is only 64 pages, so that most simulations exceed it.
 */
const MEMORY_BYTES = [262_144, 262_144, 4_194_304] as const;

/**
 * The size at which the changes of a long-running write are split into several log entries. It is
 * so small here that each changed page gets its own entry.
 */
const ENTRY_BYTES = 10;

/** Caches the hash of each log entry, so that the simulated nodes do not each recompute it. */
const digests = new WeakMap<Uint8Array, string>();

/**
 * Returns the functions through which the simulator uses the SQLite state machine. `patch` is
 * called with each database's page store, so that a test can inject a bug into the store.
 */
export function sqliteKind(patch: (versions: PageVersions) => void): MachineKind {
  return {
    open: (environment, done) => {
      const { disk, clock, directory: path } = environment;
      MainFile.open({ disk, clock, path }, ({ error, result }) => {
        if (error === null) done(null, new SimulatedSqlite(environment, result, patch));
        else done(error, null);
      });
    },
    serialOf: serialOfSql,
    transactionOf: (op) => (isMultiRequest(op) ? stepsOf(op) : null),
    resultOf: resultOfSql,
    baseOf: (data) => {
      const entry = decodeEntry(data);
      return entry === null || entry === 'newer' ? 'malformed' : entry.base;
    },
    digestOf: (data) => {
      const known = digests.get(data) ?? digestOf(data);
      digests.set(data, known);
      return known;
    },
  };
}

class SimulatedSqlite extends DatabaseMachine implements SimulatedMachine {
  readonly #environment: MachineEnvironment;
  readonly #versions: PageVersions;
  /** Starts a read of the currently committed data. Returns a function that queries that data. */
  readonly #begin: () => ReturnType<typeof beginRead>;
  /** The log index of the database state that the most recent `query` call read. */
  #seen = 0;

  constructor(
    environment: MachineEnvironment,
    main: MainFile,
    patch: (versions: PageVersions) => void,
  ) {
    const { clock, draw, lifetime } = environment;
    const directory = temporaryDirectory();
    const random = (into: Uint8Array): void => {
      for (let at = 0; at < into.length; at++) into[at] = draw.below(256);
    };
    const work = new SimulatedWorkers(
      (run) => later(environment, run),
      (versions) => {
        return new LongRunner(
          new RunnerThread({ module: loadModule(), entryBytes: ENTRY_BYTES, random, clock }),
          {
            pages: versions.share,
            base: main,
            reader: versions.readers.add(),
            directory,
          },
        );
      },
    );
    super({
      main,
      clock,
      logger: silentLogger,
      sqlite: new SharedSqlite({ random }),
      spillPath: `${directory}/${lifetime.serial}-${environment.directory.replaceAll('/', '-')}`,
      memoryBytes: draw.pick(MEMORY_BYTES),
      spillBytesMax: 16_777_216,
      writeTimeoutMs: 10_000,
      limits: () => LIMITS,
      makeLongWork: (versions) => {
        patch(versions);
        work.versions = versions;
        return work;
      },
    });
    this.#environment = environment;
    const versions = must(work.versions, () => 'The page versions are not initialized');
    this.#versions = versions;
    this.#begin = () => beginRead(versions, main);
    work.onRead = () => {
      this.#seen = this.#visible;
    };
  }

  run(op: Op, { deadline, key, serial }: ExecuteOptions): Executed {
    const { setup, draw, lifetime } = this.#environment;
    if (setup.executeMs > 0) lifetime.block(draw.exponential(setup.executeMs));
    const isLong = hashText(JSON.stringify(op)) % 100 < setup.longPercent;
    return this.execute(sqlOf(op, { isLong, serial }), deadline, { key, mayStayOpen: false });
  }

  step({ texts }: Step, deadline: number): Executed {
    const statements = texts.map((sql) => ({ sql, positional: [], named: [] }));
    const work = { statements, transaction: false, rows: true, format: 1 };
    return this.execute(work, deadline, { mayStayOpen: true, key: null });
  }

  ask(op: Op, settle: Settle<ReadResult>): void {
    const work = queryOf(op);
    this.#seen = this.#visible;
    if (this.#environment.draw.percent(50)) {
      // Call `query`, as a real node does. It moves a slow read to a worker thread.
      this.query(
        { work, statementTimeoutMs: 0, timeoutMs: 10_000 },
        {
          resolve: (body) => {
            settle.resolve({ result: answerOfSql(op, body), version: this.#seen });
          },
          reject: (error) => {
            settle.reject(error);
          },
        },
      );
      return;
    }
    const version = this.#visible;
    const read = this.#begin();
    later(this.#environment, () => {
      try {
        settle.resolve({ result: answerOfSql(op, read(work)), version });
      } catch (error) {
        settle.reject(this.#failureOf(error));
      }
    });
  }

  answer(op: Op): OpResult {
    try {
      return answerOfSql(op, this.#begin()(queryOf(op)));
    } catch (error) {
      throw new DamagedError(this.#failureOf(error).message);
    }
  }

  history(): KeptHistory | null {
    const { after } = this.changes;
    const records: { index: Index; digest: string }[] = [];
    for (let at = after ?? 0; ;) {
      const part = this.changes.read(at);
      // The history may be unreadable after disk corruption.
      if (part === null) return null;
      for (const { index, bytes } of part.records) {
        assert(
          (records.at(-1)?.index ?? 0) < index,
          () => `Entry ${index} appears twice in the change history`,
        );
        records.push({ index, digest: digestOf(bytes) });
      }
      if (part.through === at) return { after: after ?? 0, records };
      at = part.through;
    }
  }

  forgetPages(): void {
    // Nothing to drop: apart from SQLite's internal cache, pages read from disk are not cached.
  }

  /**
   * The log index of the state that readers see. It is the larger of two indexes, because each can
   * be out of date. `#versions.committed` does not advance for a log entry that changes no page.
   * `applied` is briefly behind while a snapshot is installed.
   */
  get #visible(): Index {
    return Math.max(this.applied, this.#versions.committed);
  }

  #failureOf(error: unknown): QuorliteError {
    const failure = failureOf(error);
    // A read fails with the code `timeout` if installing a snapshot interrupts it. That is not a
    // bug, so the error is returned rather than thrown.
    if (failure.code === 'corrupt') this.onDamaged();
    else if (failure.code !== 'timeout') throw failure;
    return failure;
  }
}

function later({ events, lifetime, draw, setup }: MachineEnvironment, run: () => void): void {
  events.at(lifetime.time + 0.02 + draw.exponential(setup.machineMs), lifetime, run);
}

import { decodeText, encodeText } from '../src/base/pure/bytes.ts';
import type { QuorliteError } from '../src/base/pure/errors.ts';
import type { Index, Term } from '../src/replication/raft/entry.ts';
import type { Finished } from '../src/replication/replica/machine.ts';
import type { RequestKey } from '../src/sqlite/request/request-key.ts';
import type { Execution, GlobalLog } from './global-log.ts';
import type { MachineKind, SimulatedMachine } from './machine-kind.ts';
import type { Op, OpResult } from './model.ts';
import type { Step } from './work-encoding.ts';

/** The position of a log entry. */
export interface EntryPosition {
  readonly index: Index;
  readonly term: Term;
}

/** The leader's response to a write. */
export interface Executed {
  /** The serial number of the execution that produced `result`. */
  readonly serial: number;
  /** The operation's result, or null if it failed and had no effect. */
  readonly result: OpResult;
}

/**
 * Tracks which operations each log entry came from. Entries contain only the resulting changes, but
 * the checkers also need the operations.
 */
export class Executions {
  readonly #globalLog: GlobalLog;
  readonly #kind: MachineKind;
  readonly #machine: SimulatedMachine;
  /** The operations executed since the last entry was appended. */
  #unappended: Execution[] = [];
  #long: Execution | null = null;
  /** Whether the entries of the long-running command are being appended. */
  #isAppending = false;
  /** Whether the next entry is the last one of the long-running command. */
  #isLast = false;
  #hasFailed = false;

  constructor(parts: {
    readonly globalLog: GlobalLog;
    readonly kind: MachineKind;
    readonly machine: SimulatedMachine;
  }) {
    this.#globalLog = parts.globalLog;
    this.#kind = parts.kind;
    this.#machine = parts.machine;
  }

  /** Executes `op` and returns the response. Returns null if `op` is slow and will finish later. */
  run(op: Op, deadline: number, key: RequestKey | null): Uint8Array | QuorliteError | null {
    const execution = { serial: this.#globalLog.nextSerial(), op };
    const bytes = this.#machine.run(op, { deadline, key, serial: execution.serial });
    if (bytes instanceof Error) return bytes;
    if (bytes === null) {
      this.#long = execution;
      return null;
    }
    const result = this.#kind.resultOf(bytes);
    const serial = this.#kind.serialOf(bytes) ?? execution.serial;
    // A retried request gets the stored reply of its first execution, with the old serial number.
    // Nothing was executed in that case, so there is nothing to record.
    if (result !== null && serial === execution.serial) this.#unappended.push(execution);
    return encode({ serial, result });
  }

  /**
   * Executes one request of a multi-request transaction. `step.op` is the simulated operation that
   * the whole transaction performs. It is set only in the last request.
   */
  step(step: Step, deadline: number): Uint8Array | null {
    const { op } = step;
    const bytes = this.#machine.step(step, deadline);
    if (bytes !== null) throw new Error('A multi-request transaction ran on the main thread');
    this.#long = op === null ? null : { serial: this.#globalLog.nextSerial(), op };
    return null;
  }

  /**
   * Called when a long-running command finishes. Returns a copy of `outcome` in which the result is
   * encoded for the client.
   *
   * `last` returns the position of the newest entry in the log. A command that produced no entries
   * of its own is recorded as having run at that position.
   */
  finished(outcome: Finished, last: () => EntryPosition): Finished {
    const { entries, result } = outcome;
    if (this.#long === null || result === null) return outcome;
    const decoded = this.#kind.resultOf(result);
    this.#isAppending = true;
    this.#hasFailed = decoded === null;
    const answer = encode({ ...this.#long, result: decoded });
    return { ...outcome, entries: this.#watched(entries, last), result: answer };
  }

  /**
   * Records which commands produced the log entry that was just appended, and returns how many
   * there are. A command that produced several entries counts only for its last entry.
   */
  added(index: Index, term: Term): number {
    let executed: readonly Execution[] = this.#unappended;
    if (!this.#isAppending) this.#unappended = [];
    else if (this.#isLast && this.#long !== null) {
      executed = this.#hasFailed ? [] : [this.#long];
      this.drop();
    } else executed = [];
    this.#globalLog.recordExecutions(index, term, executed);
    return executed.length;
  }

  /** Discards the executions that have not been appended to the log. */
  drop(): void {
    this.#unappended = [];
    this.#long = null;
    this.#isAppending = false;
    this.#isLast = false;
  }

  /**
   * Yields `entries`, then sets `#isLast`. The code that appends these entries to the log reads one
   * entry ahead, so the flag is set just before the last entry is appended.
   */
  *#watched(entries: Iterable<Uint8Array>, last: () => EntryPosition): Iterable<Uint8Array> {
    let isEmpty = true;
    for (const entry of entries) {
      isEmpty = false;
      yield entry;
    }
    if (isEmpty) this.#addExecution(last());
    else this.#isLast = true;
  }

  #addExecution({ index, term }: EntryPosition): void {
    if (this.#long !== null && !this.#hasFailed)
      this.#globalLog.addExecution(index, term, this.#long);
    this.drop();
  }
}

function encode({ serial, result }: Executed): Uint8Array {
  return encodeText(JSON.stringify({ serial, result }));
}

/** Decodes the leader's response to a write. */
export function decodeExecuted(body: Uint8Array): Executed {
  return JSON.parse(decodeText(body)) as Executed;
}

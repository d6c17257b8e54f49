import { decodeText, encodeText } from '../src/base/bytes.ts';
import type { QuorliteError } from '../src/base/errors.ts';
import type { RequestKey } from '../src/command/request-key.ts';
import type { Index, Term } from '../src/raft/entry.ts';
import type { Finished } from '../src/replica/machine.ts';
import type { Step } from './asked.ts';
import type { MachineKind, SimulatedMachine } from './machine-kind.ts';
import type { Op, OpResult } from './model.ts';
import type { Execution, Truth } from './truth.ts';

/** The position of a log entry. */
export interface Place {
  readonly index: Index;
  readonly term: Term;
}

/** The leader's response to a write. */
export interface Executed {
  /** The serial number of the execution that produced the result. */
  readonly serial: number;
  /** Null if the operation failed and had no effect. */
  readonly result: OpResult;
}

/**
 * Tracks which operations each log entry came from. Entries contain only the resulting changes, but
 * the checkers also need the operations.
 */
export class Executions {
  readonly #truth: Truth;
  readonly #kind: MachineKind;
  readonly #machine: SimulatedMachine;
  /** The operations executed since the last entry was appended. */
  #since: Execution[] = [];
  #long: Execution | null = null;
  /** Whether the entries of the long-running command are being appended. */
  #isAppending = false;
  /** Whether the next entry is the last one of the long-running command. */
  #isLast = false;
  #hasFailed = false;

  constructor(parts: {
    readonly truth: Truth;
    readonly kind: MachineKind;
    readonly machine: SimulatedMachine;
  }) {
    this.#truth = parts.truth;
    this.#kind = parts.kind;
    this.#machine = parts.machine;
  }

  /** Executes `op` on the newest state. Returns null if it continues as a long-running command. */
  run(op: Op, deadline: number, key: RequestKey | null): Uint8Array | QuorliteError | null {
    const execution = { serial: this.#truth.nextSerial(), op };
    const bytes = this.#machine.run(op, { deadline, key, serial: execution.serial });
    if (bytes instanceof Error) return bytes;
    if (bytes === null) {
      this.#long = execution;
      return null;
    }
    const result = this.#kind.resultOf(bytes);
    const serial = this.#kind.serialOf(bytes) ?? execution.serial;
    // A different serial number means that the request is a retry of an earlier execution.
    if (result !== null && serial === execution.serial) this.#since.push(execution);
    return encode({ serial, result });
  }

  /** Executes one request of a transaction. The last request carries the whole operation. */
  step(step: Step, deadline: number): Uint8Array | null {
    const { op } = step;
    const bytes = this.#machine.step(step, deadline);
    if (bytes !== null) throw new Error('A transaction of several requests began without a thread');
    this.#long = op === null ? null : { serial: this.#truth.nextSerial(), op };
    return null;
  }

  /**
   * Wraps the outcome of the long-running command to track its entries and encode its response. If
   * it produced no entry, it is attributed to the log's `last` entry.
   */
  finished(outcome: Finished, last: () => Place): Finished {
    const { entries, result } = outcome;
    if (this.#long === null || result === null) return outcome;
    const said = this.#kind.resultOf(result);
    this.#isAppending = true;
    this.#hasFailed = said === null;
    const answer = encode({ ...this.#long, result: said });
    return { ...outcome, entries: this.#watched(entries, last), result: answer };
  }

  /**
   * Records an appended entry and returns the number of commands in it. A long-running command
   * counts toward its last entry.
   */
  added(index: Index, term: Term): number {
    let executed: readonly Execution[] = this.#since;
    if (!this.#isAppending) this.#since = [];
    else if (this.#isLast && this.#long !== null) {
      executed = this.#hasFailed ? [] : [this.#long];
      this.drop();
    } else executed = [];
    this.#truth.mean(index, term, executed);
    return executed.length;
  }

  /** Discards the executions that have not been appended to the log. */
  drop(): void {
    this.#since = [];
    this.#long = null;
    this.#isAppending = false;
    this.#isLast = false;
  }

  /** Detects the last entry. The driver fetches each entry before it appends the previous one. */
  *#watched(entries: Iterable<Uint8Array>, last: () => Place): Iterable<Uint8Array> {
    let isEmpty = true;
    for (const entry of entries) {
      isEmpty = false;
      yield entry;
    }
    if (isEmpty) this.#join(last());
    else this.#isLast = true;
  }

  #join({ index, term }: Place): void {
    if (this.#long !== null && !this.#hasFailed) this.#truth.join(index, term, this.#long);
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

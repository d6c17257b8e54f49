import { must } from '../../src/base/pure/assert.ts';
import { decodeText, encodeText } from '../../src/base/pure/bytes.ts';
import type { Index, Term } from '../../src/replication/raft/entry.ts';
import type { Exclusive, Executed, Finished } from '../../src/replication/replica/machine.ts';
import type { RequestKey } from '../../src/sqlite/request/request-key.ts';
import type { Execution, GlobalLog } from './global-log.ts';
import type { MachineKind, SimulatedMachine } from './machine-kind.ts';
import type { Op, OpResult } from './model.ts';
import type { Participant } from './participant.ts';
import type { Step } from './work-encoding.ts';

/** The leader's response to a write. */
export interface Response {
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
  readonly #participant: Participant;
  /** The operations executed since the last entry was appended. */
  #unappended: Execution[] = [];
  #long: Execution | null = null;
  /** Whether the entries of the long-running command are being appended. */
  #isAppending = false;
  /** Whether the next entry is the last one of the long-running command. */
  #isLast = false;
  #hasFailed = false;

  constructor(parts: {
    readonly kind: MachineKind;
    readonly machine: SimulatedMachine;
    readonly participant: Participant;
  }) {
    this.#globalLog = parts.participant.group.globalLog;
    this.#kind = parts.kind;
    this.#machine = parts.machine;
    this.#participant = parts.participant;
  }

  /** Executes `op`, and encodes its result for the client. */
  run(op: Op, deadline: number, key: RequestKey | null): Executed {
    const execution = { serial: this.#globalLog.nextSerial(), op };
    const executed = this.#machine.run(op, { deadline, key, serial: execution.serial });
    if (executed.kind === 'refused') return executed;
    if (executed.kind === 'exclusive') {
      this.#long = execution;
      return this.#watchedRest(executed);
    }
    const bytes = executed.result;
    const result = this.#kind.resultOf(bytes);
    const serial = this.#kind.serialOf(bytes) ?? execution.serial;
    // A retried request gets the stored reply of its first execution, with the old serial number.
    // Nothing was executed in that case, so there is nothing to record.
    if (result !== null && serial === execution.serial) this.#unappended.push(execution);
    return { kind: 'done', result: encode({ serial, result }) };
  }

  /**
   * Executes one request of a multi-request transaction. `step.op` is the simulated operation that
   * the whole transaction performs. It is set only in the last request.
   */
  step(step: Step, deadline: number): Exclusive {
    const { op } = step;
    const executed = this.#machine.step(step, deadline);
    if (executed.kind !== 'exclusive') throw new Error('A transaction ran within a batch');
    this.#long = op === null ? null : { serial: this.#globalLog.nextSerial(), op };
    return this.#watchedRest(executed);
  }

  #watchedRest(exclusive: Exclusive): Exclusive {
    const run: Exclusive['run'] = (done) => {
      this.#participant.group.watch.count('longCommands');
      exclusive.run((finished) => done(this.#finished(finished)));
    };
    return { ...exclusive, run };
  }

  /** Returns a copy of `finished` in which the result is encoded for the client. */
  #finished(finished: Finished): Finished {
    if (finished.kind === 'part') return { ...finished, rest: this.#watchedRest(finished.rest) };
    if (finished.kind === 'refused') throw finished.error;
    if (this.#long === null) return finished;
    const decoded = this.#kind.resultOf(finished.result);
    this.#isAppending = true;
    this.#hasFailed = decoded === null;
    const result = encode({ ...this.#long, result: decoded });
    return { ...finished, entries: this.#watched(finished.entries), result };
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
  *#watched(entries: Iterable<Uint8Array>): Iterable<Uint8Array> {
    let isEmpty = true;
    for (const entry of entries) {
      isEmpty = false;
      yield entry;
    }
    if (isEmpty) this.#addExecution();
    else this.#isLast = true;
  }

  /** Records a command without entries as having run at the newest entry of the log. */
  #addExecution(): void {
    const replica = must(this.#participant.replica, () => 'A command ran without a replica');
    const { last: index, currentTerm: term } = replica.core;
    if (this.#long !== null && !this.#hasFailed)
      this.#globalLog.addExecution(index, term, this.#long);
    this.drop();
  }
}

function encode({ serial, result }: Response): Uint8Array {
  return encodeText(JSON.stringify({ serial, result }));
}

/** Decodes the leader's response to a write. */
export function decodeExecuted(body: Uint8Array): Response {
  return JSON.parse(decodeText(body)) as Response;
}

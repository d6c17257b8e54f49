import type { Disk } from '../../src/base/disk/disk.ts';
import type { Clock } from '../../src/base/pure/clock.ts';
import type { Settle } from '../../src/base/pure/settle.ts';
import type { VerifiableMachine } from '../../src/database/requests/verify.ts';
import type { Index } from '../../src/replication/raft/entry.ts';
import type { Executed, Machine } from '../../src/replication/replica/machine.ts';
import type { RequestKey } from '../../src/sqlite/request/request-key.ts';
import type { Events } from '../common/events.ts';
import type { Lifetime } from '../common/lifetime.ts';
import type { Draw } from '../common/random.ts';
import type { Op, OpResult } from './model.ts';
import type { Setup } from './plan.ts';
import type { Step } from './work-encoding.ts';

/** The options for executing an operation. */
export interface ExecuteOptions {
  readonly deadline: number;
  /** The serial number of this execution, unique within the run. */
  readonly serial: number;
  readonly key: RequestKey | null;
}

/** A state machine with extra methods for the simulator. */
export interface SimulatedMachine extends Machine, VerifiableMachine {
  /** Runs `op` on the newest state, including uncommitted changes. */
  run(op: Op, options: ExecuteOptions): Executed;
  /** Runs one request of a multi-request transaction. */
  step(step: Step, deadline: number): Executed;
  /** Reads the committed state asynchronously. Rejects with `corrupt` if the state is damaged. */
  ask(op: Op, settle: Settle<ReadResult>): void;
  /** Reads the committed state synchronously. @throws {DamagedError} */
  answer(op: Op): OpResult;
  /** Returns the retained change history; null if it is not available. */
  history(): KeptHistory | null;
  /** Drops cached pages, so that they are read from the disk again. */
  forgetPages(): void;
}

/** The change history that a node retains, from some log index onward. */
export interface KeptHistory {
  readonly after: Index;
  readonly records: readonly { readonly index: Index; readonly digest: string }[];
}

/**
 * Yields the requests of a transaction and receives the result of each. The last request ends the
 * transaction, and its result is the result of the operation.
 */
export type Steps = Generator<readonly string[], void, Uint8Array>;

/** The result of a read, and the version of the state that it saw. */
export interface ReadResult {
  readonly result: OpResult;
  readonly version: Index;
}

/** Thrown when a read finds corrupted data. The replica has already been notified. */
export class DamagedError extends Error {
  override readonly name = 'DamagedError';
}

/** The simulated environment of a state machine. */
export interface MachineEnvironment {
  readonly disk: Disk;
  /** The directory for the state machine's files. It already exists. */
  readonly directory: string;
  readonly clock: Clock;
  readonly events: Events;
  readonly lifetime: Lifetime;
  readonly draw: Draw;
  readonly setup: Setup;
}

/** A state machine implementation, with decoders for its entries and results. */
export interface MachineKind {
  /** Opens or creates the state in the directory. `done` may be called synchronously. */
  open(
    environment: MachineEnvironment,
    done: (error: Error | null, machine: SimulatedMachine | null) => void,
  ): void;
  /** Decodes the result of a command. */
  resultOf(bytes: Uint8Array): OpResult;
  /**
   * The simulator numbers every execution of a request. Returns the number that is recorded in the
   * result `bytes`, or null if there is none. If a retry was answered with a stored result, this is
   * the number of the original execution.
   */
  serialOf(bytes: Uint8Array): number | null;
  /** Splits `op` into a multi-request transaction; null if it runs as a single request. */
  transactionOf(op: Op): Steps | null;
  /** Returns the digest that the database must have before the entry `data` is applied. */
  baseOf(data: Uint8Array): string;
  /** Returns the digest that the database has after the entry `data` is applied. */
  digestOf(data: Uint8Array): string;
}

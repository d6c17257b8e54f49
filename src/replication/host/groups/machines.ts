import { isOutOfFiles } from '../../../base/disk/out-of-files.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { Scope } from '../../../base/system/scope.ts';
import type { Machine } from '../../replica/machine.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';

/** The delay before an open is repeated that found no free file descriptor, or no room. */
const RETRY_MS = 250;

/** After each such number of failures, the requests that wait for the group fail. */
const FAILURES_MAX = 20;

type OnOpened = (error: Error | null, machine: Machine | null) => void;

/** How often a database has failed to open, and the last reason. */
interface OpenFailures {
  readonly failures: number;
  readonly error: QuorliteError;
}

/** What `Machines` needs while a database cannot be opened. */
export interface MachinesPort {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Fails the requests that wait for a group. */
  refuse(group: GroupId, error: QuorliteError): void;
  /** Called after each attempt, with whether it has failed for lack of disk space. */
  onAttempt(group: GroupId, lacksRoom: boolean): void;
}

/**
 * Opens a group's state machine. `isSettled` is true if this process closed it cleanly earlier, in
 * which case it needs no crash recovery.
 */
export type MakeMachine = (group: GroupId, isSettled: boolean) => Promise<Machine>;

/** Opens the state machines of a node's groups, and closes any that are still open at shutdown. */
export class Machines {
  readonly #make: MakeMachine;
  readonly #opening = new Set<Promise<void>>();
  readonly #open = new Map<Machine, GroupId>();
  /** The groups whose state machines this process has closed. */
  readonly #settled = new Set<GroupId>();
  readonly #port: MachinesPort;
  readonly #scope: Scope;

  constructor(make: MakeMachine, port: MachinesPort) {
    this.#port = port;
    this.#scope = new Scope(port);
    this.#make = make;
  }

  /**
   * Opens a group's state machine and calls `done` with it or with the error. It waits for disk
   * space. It also waits for a free file descriptor, except for the cluster's group, which opens at
   * the node's start.
   */
  open(group: GroupId, done: OnOpened, failures: number = 0): void {
    const opening = this.#make(group, this.#settled.delete(group)).then(
      (machine) => {
        this.#opening.delete(opening);
        this.#open.set(machine, group);
        this.#port.onAttempt(group, false);
        done(null, machine);
      },
      (cause: unknown) => {
        this.#opening.delete(opening);
        const error = QuorliteError.from(cause, 'disk');
        const isFull = error.code === 'disk-full';
        this.#port.onAttempt(group, isFull);
        const mayPass = isFull || (isOutOfFiles(error) && group !== CLUSTER_GROUP);
        if (mayPass) this.#retry(group, done, { failures: failures + 1, error });
        else done(error, null);
      },
    );
    this.#opening.add(opening);
  }

  #retry(group: GroupId, done: OnOpened, { failures, error }: OpenFailures): void {
    if (this.#scope.isStopped) return;
    const isFull = error.code === 'disk-full';
    if (!isFull) problemsOf(this.#port.logger).raise({ kind: 'open-files', fields: { group } });
    // A lack of inodes raises no problem, and without this group the node serves nothing.
    if (group === CLUSTER_GROUP && failures === 1)
      this.#port.logger.warn?.('The node waits for room on its disk', { reason: error.message });
    if (failures % FAILURES_MAX === 0) this.#port.refuse(group, isFull ? error : tooManyFiles());
    this.#scope.after(RETRY_MS, () => this.open(group, done, failures));
  }

  /** Closes a state machine, after which its files can be reopened. */
  async close(machine: Machine): Promise<void> {
    await machine.close();
    const group = this.#open.get(machine);
    this.#open.delete(machine);
    if (group !== undefined) this.#settled.add(group);
  }

  /** Closes all state machines, including those still being opened. */
  async closeAll(): Promise<void> {
    this.#scope.stop();
    await Promise.all(this.#opening);
    await Promise.all([...this.#open.keys()].map((machine) => this.close(machine)));
  }
}

function tooManyFiles(): QuorliteError {
  const text =
    'Cannot open a database: the node has too many open files. ' +
    'Raise the limit (ulimit -n, LimitNOFILE)';
  return new QuorliteError('overloaded', text);
}

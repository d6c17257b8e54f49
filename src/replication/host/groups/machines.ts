import { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Machine } from '../../replica/machine.ts';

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

  constructor(make: MakeMachine) {
    this.#make = make;
  }

  /** Opens a group's state machine and calls `done` with it or with the error. */
  open(group: GroupId, done: (error: Error | null, machine: Machine | null) => void): void {
    const opening = this.#make(group, this.#settled.delete(group)).then(
      (machine) => {
        this.#opening.delete(opening);
        this.#open.set(machine, group);
        done(null, machine);
      },
      (error: unknown) => {
        this.#opening.delete(opening);
        done(QuorliteError.from(error, 'disk'), null);
      },
    );
    this.#opening.add(opening);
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
    await Promise.all(this.#opening);
    await Promise.all([...this.#open.keys()].map((machine) => this.close(machine)));
  }
}

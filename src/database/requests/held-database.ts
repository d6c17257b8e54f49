import { QuorliteError } from '../../base/pure/errors.ts';
import type { Usage } from '../../replication/host/groups/usage.ts';
import { moved } from '../state/failure.ts';
import type { GroupAccess } from './group-database.ts';
import type { ReplicatedDatabase } from './replicated-database.ts';
import type { DatabaseStatus } from './request.ts';

/** Records when a database is in use, and reloads it after it was unloaded for being idle. */
export interface Sleeper {
  readonly usage: Usage;
  /** Starts loading the database into memory. Must pass it to `HeldDatabase.enter` when done. */
  readonly wake: () => void;
}

/** This node's part of one replication group, whether it is in memory or not. */
export class HeldDatabase implements GroupAccess {
  /** The database while it is in memory. */
  inside: ReplicatedDatabase | null = null;
  /** Whether the group was removed from this node, because it has ended or moved. */
  isRemoved = false;
  readonly #outside: () => DatabaseStatus;
  #sleeper: Sleeper | null = null;
  /** Why the database has left. Null if it has not arrived yet. */
  #refusal: QuorliteError | null = null;
  /** Resolves when the database has been loaded into memory. Null if no request is waiting. */
  #waking: PromiseWithResolvers<ReplicatedDatabase> | null = null;
  #onEnter: () => void = () => {};

  /** `outside` provides the status while the database is not in memory. */
  constructor(outside: () => DatabaseStatus) {
    this.#outside = outside;
  }

  /** Counts work that outlasts its request. Null if the database never sleeps. */
  get usage(): Usage | null {
    return this.#sleeper?.usage ?? null;
  }

  /** Whether the database is in memory, or can be loaded on demand. */
  get isReady(): boolean {
    return this.inside !== null || this.#sleeper !== null;
  }

  /** From now on, each request marks the database as in use, and reloads it if it was unloaded. */
  maySleep(sleeper: Sleeper): void {
    this.#sleeper = sleeper;
    this.#onEnter();
  }

  /** Stops tracking whether the database is idle. Call this if it will never be unloaded again. */
  stayAwake(): void {
    if (this.inside !== null) this.#sleeper = null;
  }

  /** Calls `done` as soon as `isReady` holds. It replaces the callback of an earlier call. */
  whenReady(done: () => void): void {
    this.#onEnter = (): void => {
      this.#onEnter = (): void => {};
      done();
    };
    if (this.isReady) this.#onEnter();
  }

  /** Routes all waiting and future requests to `database`. */
  enter(database: ReplicatedDatabase): void {
    this.inside = database;
    this.#waking?.resolve(database);
    this.#waking = null;
    this.#onEnter();
  }

  /** Rejects all waiting and future requests, because the group is gone. */
  remove(): void {
    this.isRemoved = true;
    this.leave(moved());
  }

  /** Rejects all waiting and future requests with `reason`. */
  leave(reason: QuorliteError): void {
    this.inside = null;
    this.#sleeper = null;
    this.#refusal = reason;
    this.refuseWaiting(reason);
  }

  /** Rejects the requests that wait for the database to be loaded. Later ones try again. */
  refuseWaiting(reason: QuorliteError): void {
    this.#waking?.reject(reason);
    this.#waking = null;
  }

  status(): DatabaseStatus {
    return this.inside?.status() ?? this.#outside();
  }

  /** Runs a request, after loading the database if it sleeps. */
  use<T>(run: (database: ReplicatedDatabase) => Promise<T>): Promise<T> {
    if (this.#sleeper !== null) return this.#useSleeper(this.#sleeper, run);
    if (this.inside !== null) return run(this.inside);
    return Promise.reject(this.#refusal ?? notReady());
  }

  async #useSleeper<T>(
    { usage, wake }: Sleeper,
    run: (database: ReplicatedDatabase) => Promise<T>,
  ): Promise<T> {
    usage.begin();
    try {
      return await run(this.inside ?? (await this.#woken(wake)));
    } finally {
      usage.end();
    }
  }

  #woken(wake: () => void): Promise<ReplicatedDatabase> {
    this.#waking ??= Promise.withResolvers();
    const { promise } = this.#waking;
    wake();
    return promise;
  }
}

function notReady(): QuorliteError {
  return new QuorliteError('not-ready', 'store not ready: this node is not part of a cluster yet');
}

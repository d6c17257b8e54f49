import type { Clock } from '../../base/pure/clock.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import type { DirectAccess } from '../../sqlite/pages/direct-access.ts';
import type { PinnedPages } from '../../sqlite/pages/versioned-pages.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import { type DatabaseEngine, outsideChain } from '../requests/no-data.ts';
import { stopping } from '../requests/outcome-errors.ts';
import { moved } from '../state/failure.ts';

/** The dependencies of `LocalPages`. */
export interface LocalPagesOptions {
  readonly replica: Replica;
  readonly machine: Pick<
    DatabaseEngine,
    'pinPages' | 'directAccess' | 'accepts' | 'lastWrite' | 'changes'
  >;
  readonly clock: Clock;
  readonly random: Random;
  /** How long a transaction may be without a request. */
  readonly idleMs: number;
}

/** What the clients on this node that run SQLite themselves share of one database. */
export class LocalPages {
  /** How many of them hold the write lock, or believe so. */
  holders = 0;
  /** The log index of their latest commit. No snapshot is older. */
  committed: Index = 0;
  readonly #options: LocalPagesOptions;
  #client: string | null = null;
  #commits = 0;
  /** The numbers of the commits whose outcome is awaited, oldest first. */
  readonly #pending = new Set<number>();

  constructor(options: LocalPagesOptions) {
    this.#options = options;
  }

  get idleMs(): number {
    return this.#options.idleMs;
  }

  get isLeader(): boolean {
    return this.#options.replica.isReady;
  }

  get recordsRows(): boolean {
    return this.#options.machine.changes?.isOn === true;
  }

  /** Returns the committed pages, and an index after which no entry has changed them. */
  pin(epoch: number): { readonly pages: PinnedPages; readonly lastWrite: Index } {
    const { replica, machine } = this.#options;
    if (replica.isClosed) throw stopping();
    if (replica.isOutside) throw outsideChain(replica);
    if (replica.damaged)
      throw new QuorliteError('not-ready', "this node's copy is damaged, and is being repaired");
    if (!machine.accepts(epoch)) throw moved();
    const pages = machine.pinPages();
    return { pages, lastWrite: Math.min(machine.lastWrite, pages.version) };
  }

  /** Returns a new access to `main.db`, for one client. */
  directAccess(): DirectAccess {
    return this.#options.machine.directAccess();
  }

  /** Calls `done` when the next entry is applied, or the database closes. Returns a canceller. */
  whenNewer(done: () => void): () => void {
    const { replica } = this.#options;
    return replica.whenApplied(replica.applied + 1, done);
  }

  /** Resolves when this node has applied `index`. @throws {QuorliteError} `timeout` */
  async reach(index: Index, timeoutMs: number): Promise<void> {
    const { replica, clock } = this.#options;
    if (replica.applied >= index) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        timer.cancel();
        cancel();
        resolve();
      };
      const timer = clock.after(timeoutMs, end);
      const cancel = replica.whenApplied(index, end);
    });
    if (replica.isClosed) throw stopping();
    if (replica.applied < index) throw new QuorliteError('not-ready', 'this node lags behind');
  }

  /** Calls `commit` with a new idempotency key. */
  async withKey<T>(commit: (key: RequestKey) => Promise<T>): Promise<T> {
    const { random, replica } = this.#options;
    this.#client ??= hexadecimal(random, 32);
    const client = this.#client;
    const number = ++this.#commits;
    this.#pending.add(number);
    const [received = number] = this.#pending;
    try {
      return await commit({ client, number, received, since: replica.applied, digest: '' });
    } finally {
      this.#pending.delete(number);
    }
  }
}

/**
 * The temporary databases of sessions, between their requests. These invariants hold:
 *
 * - An id names one image for ever, so a session that has missed a reply cannot go on with
 *   objects that it does not know.
 * - Only the session learns the id, and the image serves only the database on which it was made.
 * - A session that is in use never loses its image to another.
 */

import type { Clock, Timer } from '../../base/pure/clock.ts';
import type { QuorliteError } from '../../base/pure/errors.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import { memoryShare } from '../../base/system/memory.ts';
import type { Usage } from '../../replication/host/groups/usage.ts';
import type { SqlRules, TemporaryTable } from '../../sqlite/execute/rules.ts';
import type { LeftTemporary } from '../../sqlite/execute/work.ts';
import type { Work } from '../../sqlite/request/command.ts';
import {
  ENDED,
  keptIdOf,
  sessionEnded,
  sessionTooLarge,
} from '../../sqlite/request/kept-temporary.ts';

/** Clients can vanish without closing their sessions. After this time, one gives way to others. */
export const SESSION_IDLE_MS = 600_000;

/** A database may wake with another leader, so it stays awake this long after a session's use. */
const AWAKE_MS = 3_600_000;

/** Enough to make an id unguessable. */
const ID_DIGITS = 32;

const GONE =
  'its temporary objects are gone: the leader has changed or was short of memory, the database ' +
  'was replaced, or a reply was lost';

const NO_MEMORY =
  'other sessions use all the memory that the leader has for temporary objects. ' +
  'Create, use and drop yours in one transaction';

const OTHER_RIGHTS = 'its temporary objects were created with more rights than it has now';

/** The images of all databases of a node, by id. The least recently used is first. */
export class TemporaryStore {
  readonly #kept = new Map<string, Kept>();
  readonly #random: Random;
  #bytes = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns what `id` names in `database`, and notes its use. */
  use(id: string, database: string, nowMs: number): Kept | undefined {
    const kept = this.#kept.get(id);
    if (kept?.database !== database) return undefined;
    this.#kept.delete(id);
    this.#kept.set(id, { ...kept, usedAtMs: nowMs });
    return kept;
  }

  /** Returns the new id of `kept`, or null if idle sessions cannot make room for it. */
  add(kept: Kept): string | null {
    if (!this.makeRoom(kept.image.length, kept.usedAtMs)) return null;
    const id = hexadecimal(this.#random, ID_DIGITS);
    this.#kept.set(id, kept);
    this.#bytes += kept.image.length;
    return id;
  }

  /** Discards the images of idle sessions until so many more bytes fit. Returns whether they do. */
  makeRoom(addedBytes: number, nowMs: number): boolean {
    const bytesMax = memoryShare('allTemporary') - addedBytes;
    for (const [id, { usedAtMs }] of this.#kept) {
      if (this.#bytes <= bytesMax || nowMs - usedAtMs < SESSION_IDLE_MS) break;
      this.discard(id);
    }
    return this.#bytes <= bytesMax;
  }

  /** Removes an image that has a successor. */
  remove(id: string): void {
    this.#bytes -= this.#kept.get(id)?.image.length ?? 0;
    this.#kept.delete(id);
  }

  /** Removes an image, and reports its tables. */
  discard(id: string): void {
    const kept = this.#kept.get(id);
    kept?.rules.notice({ kind: 'discarded', tables: kept.tables });
    this.remove(id);
  }

  hasAnyOf(database: string): boolean {
    return this.#kept.values().some((kept) => kept.database === database);
  }

  discardAllOf(database: string): void {
    for (const [id, kept] of this.#kept) if (kept.database === database) this.discard(id);
  }
}

/** The temporary database of one session. */
export interface Kept {
  /** A path that identifies the database on this node. */
  readonly database: string;
  readonly rules: SqlRules;
  readonly image: Uint8Array;
  readonly tables: readonly TemporaryTable[];
  /** Whether only a client with per-table rights has written it. It then has no view or trigger. */
  readonly isRestricted: boolean;
  readonly usedAtMs: number;
}

/** The sessions of one database in the node's store. */
export class TemporarySessions {
  #usage: Pick<Usage, 'begin' | 'end'> | null = null;
  #awake: Timer | null = null;
  readonly #store: TemporaryStore;
  readonly #owner: Pick<Kept, 'database' | 'rules'>;
  readonly #clock: Pick<Clock, 'now' | 'after'>;

  constructor(
    store: TemporaryStore,
    owner: Pick<Kept, 'database' | 'rules'>,
    clock: Pick<Clock, 'now' | 'after'>,
  ) {
    this.#store = store;
    this.#owner = owner;
    this.#clock = clock;
  }

  /** Makes sessions with an image keep the database awake. */
  countIn(usage: Pick<Usage, 'begin' | 'end'>): void {
    this.#usage = usage;
  }

  /** Returns the error for a request whose session has ended, or null. */
  refusalOf({ session, rights, statements }: Work): QuorliteError | null {
    const id = keptIdOf(session);
    if (id === null || statements.length === 0) return null;
    if (id === ENDED.tooLarge) return sessionTooLarge(memoryShare('temporary'));
    const kept = this.#use(id);
    if (kept === undefined) return sessionEnded(GONE);
    this.#renewAwake();
    // A temporary view or trigger would reach forbidden tables.
    return rights === undefined || kept.isRestricted ? null : sessionEnded(OTHER_RIGHTS);
  }

  imageOf(id: string | null): Uint8Array | undefined {
    return id === null ? undefined : this.#use(id)?.image;
  }

  /** Returns an error if other sessions leave no room for `left` in place of the image `id`. */
  refusalToKeep(id: string | null, left: LeftTemporary): QuorliteError | null {
    if (left.kind !== 'image') return null;
    const addedBytes = left.image.length - (this.imageOf(id)?.length ?? 0);
    return this.#store.makeRoom(addedBytes, this.#clock.now()) ? null : sessionEnded(NO_MEMORY);
  }

  /** Keeps what `work` has left in place of the image `id`. Returns the session's next id. */
  keep(id: string | null, left: LeftTemporary, work: Work): string | null {
    const next = this.#replace(id, left, work);
    this.#renewAwake();
    return next;
  }

  #replace(id: string | null, left: LeftTemporary, { rights }: Work): string | null {
    const before = id === null ? undefined : this.#use(id);
    if (id !== null && before !== undefined) {
      if (left.kind === 'image' && Buffer.compare(left.image, before.image) === 0) return id;
      this.#store.remove(id);
    }
    if (left.kind === 'empty') return null;
    const { tables } = left;
    if (left.kind === 'image') {
      const isRestricted = rights !== undefined;
      const usedAtMs = this.#clock.now();
      const kept = { ...this.#owner, image: left.image, tables, isRestricted, usedAtMs };
      const next = this.#store.add(kept);
      if (next !== null) return next;
    }
    this.#owner.rules.notice({ kind: 'discarded', tables });
    return left.kind === 'too large' ? ENDED.tooLarge : ENDED.gone;
  }

  /**
   * Frees the image of a session that has ended. The user of a shell ends it knowingly, as in
   * SQLite, so its rows are no loss. A driver may close a stream after each statement.
   */
  close(id: string, { isByShell = false }: { readonly isByShell?: boolean } = {}): void {
    const kept = this.#use(id);
    if (kept !== undefined) {
      const tables = kept.tables.map((table) => (isByShell ? { ...table, hasRows: false } : table));
      this.#owner.rules.notice({ kind: 'discarded', tables });
      this.#store.remove(id);
    }
    this.#renewAwake();
  }

  /** Ends all sessions, because this node no longer leads, or closes the database. */
  endAll(): void {
    this.#store.discardAllOf(this.#owner.database);
    this.#endAwake();
  }

  #renewAwake(): void {
    this.#endAwake();
    if (this.#usage === null || !this.#store.hasAnyOf(this.#owner.database)) return;
    this.#usage.begin();
    this.#awake = this.#clock.after(AWAKE_MS, () => this.#endAwake());
    this.#awake.unref?.();
  }

  #endAwake(): void {
    if (this.#awake === null) return;
    this.#awake.cancel();
    this.#awake = null;
    this.#usage?.end();
  }

  #use(id: string): Kept | undefined {
    return this.#store.use(id, this.#owner.database, this.#clock.now());
  }
}

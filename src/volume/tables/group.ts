/**
 * A tenure's access to one database of a volume. A file call cannot fail and go on, so each request
 * is repeated until it succeeds or the tenure ends. A write takes effect once, and a read includes
 * all earlier writes and nothing of a later tenure.
 */

import { NO_BYTES } from '../../base/pure/bytes.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import { isTransient } from '../../base/system/failures.ts';
import { Serial } from '../../base/system/serial.ts';
import { retry } from '../../base/system/waiting.ts';
import { type Change, workOf } from '../../cluster/catalog/ask.ts';
import { rowsOf } from '../../cluster/catalog/reader.ts';
import type { Row } from '../../cluster/catalog/records.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import type { Tenure } from '../../cluster/control/tenure.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import type { DatabaseRegistry } from '../../cluster/local/registry.ts';
import type { BlobPiece } from '../../database/blobs/format.ts';
import { encodeBlobUse } from '../../database/blobs/use.ts';
import { type Bound, WriteLock } from '../../database/pages/write-lock.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import { deposed, failureOf, moved } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import type { PinnedPages } from '../../sqlite/pages/versioned-pages.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { decodePageOutcome, type PagePart, workOfPages } from '../../sqlite/request/page-change.ts';
import type { RequestKey } from '../../sqlite/request/request-key.ts';
import { isFailureOfNode, readTyped } from '../../sqlite/result/typed-reader.ts';
import { WaitForRoom } from './wait-for-room.ts';

/** The parts of a node that volumes use. */
export type VolumeParts = ClusterParts & { readonly databases: DatabaseRegistry };

/** Those parts in one tenure. The signal is aborted when the volume is closed. */
export type TenureParts = VolumeParts & {
  readonly volume: string;
  readonly tenure: Tenure;
  readonly signal: AbortSignal;
};

/** A part of a volume's commit. */
export type CommitPart = Omit<PagePart, 'rows'>;

/** An operator has restored, loaded or dropped a database under the running application. */
export class DatabaseReplaced extends Error {
  constructor() {
    super('one of its databases was restored, loaded or dropped');
  }
}

/** How long one attempt of a request may take, and how much longer for each part of a commit. */
const REQUEST_MS = 30_000;
const PART_MS = 500;

const PAUSES = { pauseMs: 2, pauseMsMax: 200, deadline: Infinity };

/** Repeats `attempt` while its failure may pass, and the tenure lasts. */
export function persist<T>(parts: TenureParts, attempt: () => Promise<T>): Promise<T> {
  const { agent, clock, signal, tenure } = parts;
  let wait: WaitForRoom | null = null;
  const when = (error: unknown): boolean => {
    if (hasCode(error, 'disk-full')) {
      wait ??= new WaitForRoom(parts);
      wait.onRefusal();
    }
    return !agent.isStopped && mayPass(error);
  };
  const attempts = retry({ ...PAUSES, clock, signal, when }, () => {
    signal.throwIfAborted();
    if (tenure.isOver(agent.catalog)) throw deposed();
    return attempt();
  });
  const onDone = (result: T): T => {
    wait?.end();
    return result;
  };
  return attempts.then(onDone, (error: unknown) => {
    wait?.end();
    // A failure that may pass is not the reason why the volume was closed.
    if (mayPass(error)) signal.throwIfAborted();
    throw error;
  });
}

/** One replication group, under whatever name it has. */
export class VolumeGroup {
  readonly id: GroupId;
  readonly #parts: TenureParts;
  /** A log index that includes all writes so far. */
  #floor: Index = 0;
  /** The position before the entries of an open transaction. It holds while the floor stays. */
  #beforeOpen: { readonly floor: Index; readonly position: Index } | null = null;
  #lastKey: RequestKey | null = null;
  readonly #writes = new Serial();

  constructor(parts: TenureParts, id: GroupId) {
    this.#parts = parts;
    this.id = id;
  }

  /** See `DatabaseRecord.begins`. @throws {DatabaseReplaced} */
  get begins(): Index {
    const record = this.#parts.agent.catalog.databases.get(this.id);
    if (record === undefined) throw new DatabaseReplaced();
    return record.begins;
  }

  /** A log index that includes all writes so far, once the group has been used. */
  get writtenIndex(): Index {
    return this.#floor;
  }

  /**
   * Runs statements in one transaction, and returns the rows of the last. A transaction that may
   * change the table of blobs needs `pieces`: what it appends to them, if anything.
   */
  change(
    changes: readonly Change[],
    pieces: readonly BlobPiece[] | null = null,
  ): Promise<readonly Row[]> {
    return this.#write(workOf(changes, true), lastRowsOf, { label: '', pieces });
  }

  /** Commits pages, in the form of `PagePart.pages`. One part takes one request, with `label`. */
  async commit(parts: readonly Uint8Array[], label = ''): Promise<void> {
    const [pages] = parts;
    if (pages !== undefined && parts.length === 1)
      await this.#write(workOfPages({ kind: 'whole', pages }), decodePageOutcome, {
        label,
        pieces: null,
      });
    else {
      const marked = parts.map((one, at) => ({ pages: one, isLast: at === parts.length - 1 }));
      await this.#use((bound) => this.#commitParts(bound, marked));
    }
  }

  /** Makes one attempt to commit parts that are still arriving. If those throw, it rolls back. */
  async tryCommit(parts: AsyncIterable<CommitPart>): Promise<void> {
    this.#beforeOpen = { floor: this.#floor, position: await this.position() };
    await this.#useOnce((bound) => this.#commitParts(bound, parts));
  }

  /** Tries `VACUUM` once, and returns its failure or null. It may take effect after a failure. */
  vacuum(): Promise<QuorliteError | null> {
    const work = { ...workOf([['VACUUM']], false), writer: this.#parts.tenure.number };
    const request = { work, timeoutMs: REQUEST_MS, forward: true };
    const attempt = async ({ database, epoch }: Bound): Promise<QuorliteError | null> => {
      try {
        const reply = await database.execute({ ...request, key: this.#nextKey('') }, epoch);
        this.#floor = Math.max(this.#floor, reply.index);
        lastRowsOf(reply.body);
        return null;
      } catch (error) {
        if (error instanceof QuorliteError) return error;
        throw error;
      }
    };
    return this.#writes.run(() => this.#use(attempt));
  }

  /** Resolves when a majority has answered the group's leader, after this call. */
  probe(): Promise<void> {
    return this.#use(({ database }) => database.caughtUp(STEP_MS));
  }

  select(...query: Change): Promise<readonly Row[]> {
    const work = workOf([query], false);
    const request = {
      ...NO_BOUNDS,
      work,
      level: 'none',
      timeoutMs: REQUEST_MS,
      forward: false,
    } as const;
    return this.#read(async ({ database, epoch }) =>
      lastRowsOf((await database.query(request, epoch)).body),
    );
  }

  /** Returns the index of an entry in the group's history that follows or is its last write. */
  async position(): Promise<Index> {
    const lastIndex = (): Index | undefined =>
      this.#beforeOpen?.floor === this.#floor
        ? this.#beforeOpen.position
        : this.#parts.node.machines.get(this.id)?.recorder?.last.index;
    if (this.#floor > 0 && lastIndex() === this.#floor) return this.#floor;
    return await this.#read(() => {
      const index = lastIndex();
      if (index === undefined) throw moved();
      return index;
    });
  }

  pageCount(): Promise<number> {
    return this.withPages(({ pageCount }) => pageCount);
  }

  pages(numbers: readonly number[]): Promise<Uint8Array> {
    return this.withPages((pages) => bytesOfPages(pages, numbers));
  }

  /** Calls `read` with the pages after all writes so far. It may be called again. */
  withPages<T>(read: (pages: PinnedPages) => T): Promise<T> {
    return this.#read(({ database, epoch }) => {
      const { pages } = database.pages.pin(epoch);
      try {
        return read(pages);
      } catch (error) {
        throw failureOf(error);
      } finally {
        pages.release();
      }
    });
  }

  #write<T>(
    given: Work,
    interpret: (body: Uint8Array) => T,
    { label, pieces }: { label: string; pieces: readonly BlobPiece[] | null },
  ): Promise<T> {
    let work: Work = { ...given, writer: this.#parts.tenure.number };
    let key: RequestKey | null = null;
    const attempt = async ({ database, epoch }: Bound): Promise<T> => {
      const isRepeat = key !== null;
      key ??= this.#nextKey(label);
      if (pieces !== null) work = { ...work, blobs: await this.#storeBlobs(pieces, isRepeat) };
      const reply = await database.execute(
        { work, key, timeoutMs: REQUEST_MS, forward: true },
        epoch,
      );
      this.#floor = Math.max(this.#floor, reply.index);
      // The key would only repeat this reply. If that is an error, nothing has changed.
      key = null;
      return interpret(reply.body);
    };
    return this.#writes.run(() => this.#use(attempt));
  }

  /** Stores pieces here while they travel to the other nodes. Returns the field that names them. */
  async #storeBlobs(pieces: readonly BlobPiece[], isRepeat: boolean): Promise<Uint8Array> {
    const { blobs } = this.#parts.node;
    const push = { group: this.id, after: this.#floor, pieces };
    if (!isRepeat) blobs.push(push);
    await blobs.store(push);
    const bytes = pieces.reduce((sum, { ref, from }) => sum + ref.length - from, 0);
    return encodeBlobUse({ after: push.after, bytes, refs: pieces.map(({ ref }) => ref) });
  }

  /** A second attempt writes the same pages again, and its lock ends the first. */
  async #commitParts(
    bound: Bound,
    parts: AsyncIterable<CommitPart> | Iterable<CommitPart>,
  ): Promise<void> {
    const { tenure, clock } = this.#parts;
    let timeoutMs = REQUEST_MS;
    const lock = await WriteLock.take(bound, {
      writer: tenure.number,
      isVolume: true,
      clock,
      timeoutMs,
    });
    try {
      let previous = lock.index;
      for await (const given of parts) {
        const part = { ...given, rows: NO_BYTES };
        // A leader of 0.7 replicates all parts only with the last.
        timeoutMs += PART_MS;
        if (part.isLast) this.#floor = (await lock.commit(part, timeoutMs)).index;
        else {
          const index = await lock.add(part, REQUEST_MS);
          // Otherwise the next read, and so the mount, would wait until this node has caught up.
          await bound.database.pages.reach(previous, REQUEST_MS);
          previous = index;
        }
      }
    } finally {
      lock.release();
    }
  }

  #nextKey(digest: string): RequestKey {
    const client = this.#lastKey?.client ?? hexadecimal(this.#parts.random, 16);
    const number = (this.#lastKey?.number ?? 0) + 1;
    this.#lastKey = {
      client,
      number,
      received: number,
      since: this.#lastKey?.since ?? this.#floor,
      digest,
    };
    return this.#lastKey;
  }

  #read<T>(read: (bound: Bound) => Promise<T> | T): Promise<T> {
    return this.#use(async (bound) => {
      await bound.database.pages.reach(this.#floor, STEP_MS);
      const result = await read(bound);
      if ((bound.database.headers.current?.writer ?? 0) > this.#parts.tenure.number)
        throw deposed();
      return result;
    });
  }

  #use<T>(run: (bound: Bound) => Promise<T>): Promise<T> {
    return persist(this.#parts, () => this.#useOnce(run));
  }

  async #useOnce<T>(run: (bound: Bound) => Promise<T>): Promise<T> {
    const { agent, node, tenure } = this.#parts;
    const name = agent.catalog.databases.get(this.id)?.name ?? null;
    if (name === null) throw new DatabaseReplaced();
    const { held, epoch } = await tenure.locate(name, STEP_MS);
    if (held !== node.held.get(this.id)) throw moved();
    return await held.use((database) => {
      this.#floor ||= database.status().appliedIndex;
      return run({ database, epoch });
    });
  }
}

/** Returns the content of some pages, one after another. */
export function bytesOfPages(pages: PinnedPages, numbers: readonly number[]): Uint8Array {
  const bytes = Buffer.allocUnsafe(numbers.length * PAGE_BYTES);
  for (const [at, page] of numbers.entries()) pages.read(page, bytes, at * PAGE_BYTES);
  return bytes;
}

/** Returns the rows of the last statement. @throws {QuorliteError} if a statement has failed */
export function lastRowsOf(body: Uint8Array): readonly Row[] {
  const result = readTyped(body, false).at(-1);
  if (result === undefined) return [];
  if (result.kind === 'done') return rowsOf(result);
  throw new QuorliteError(isFailureOfNode(result) ? 'unavailable' : 'sql', result.message);
}

function mayPass(error: unknown): boolean {
  const code = error instanceof QuorliteError ? error.code : null;
  const isRace =
    code === 'transaction-ended' || code === 'unknown-database' || code === 'name-taken';
  return isRace || isTransient(error);
}

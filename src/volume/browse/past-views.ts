/**
 * Keeps the last moments that were browsed, so that a metadata database is rebuilt once for a
 * moment and not for each request. A kept moment is a temporary file, and pins no blob.
 */

import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { Timer } from '../../base/pure/clock.ts';
import { messageOf } from '../../base/pure/errors.ts';
import { nullIf } from '../../base/system/failures.ts';
import { Serial } from '../../base/system/serial.ts';
import { AHEAD_MS } from '../../cluster/history/time-travel.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { type AskedMoment, askedText } from '../past/asked-moment.ts';
import {
  currentRecordOf,
  metadataFromHistory,
  pageCountOf,
  type PastMetadata,
  type PastRecord,
} from '../past/from-history.ts';
import { filesIn, type MetadataFile } from '../past/metadata-files.ts';
import { type FileState, findFiles, NotMovedIn, rebuildFile } from '../past/moment.ts';
import { isWhole, databaseOf } from '../past/snapshot-bytes.ts';
import type { VolumeParts } from '../tables/group.ts';
import { MetadataTree } from './metadata-tree.ts';
import { isLack, lacksDatabase, type SqliteState, type VolumeView } from './view.ts';

/** Each has a copy of the metadata database on disk, and up to 32 MiB of it in memory. */
const MOMENTS_MAX = 2;

/** A moment is deleted this long after it was rebuilt, however often it is used. */
const MOMENT_KEPT_MS = 300_000;

type FileStates = ReadonlyMap<DatabaseToken, FileState<PastRecord>>;

/** The moments of all volumes on one node. */
export class PastViews {
  readonly #parts: VolumeParts;
  /** The least recently used comes first. */
  readonly #kept = new Map<string, { readonly moment: KeptMoment; readonly expiry: Timer }>();
  readonly #rebuilds = new Serial();

  constructor(parts: VolumeParts) {
    this.#parts = parts;
    parts.scope.onStop(() => this.#keepAtMost(0));
  }

  /** @throws {QuorliteError} `not-kept` unless this node has the metadata of that time */
  async open(volume: string, asked: AskedMoment, signal: AbortSignal): Promise<VolumeView> {
    const { clock, scope } = this.#parts;
    const key = `${askedText(asked)} ${volume}`;
    const rebuild = async (): Promise<VolumeView> => {
      signal.throwIfAborted();
      // A time may be slightly ahead, and the state of such a time can still change.
      if (asked.kind === 'time')
        await scope.sleep(Math.max(0, Math.min(AHEAD_MS, asked.clockMs + 1 - clock.calendar())));
      this.#keepAtMost(MOMENTS_MAX - 1);
      const target = { ...asked, volume };
      const past = await metadataFromHistory({ ...this.#parts, signal }, target, null);
      const moment = new KeptMoment(this.#parts, past);
      const view = moment.view(signal);
      const expiry = scope.after(MOMENT_KEPT_MS, () => this.#forget(key));
      this.#kept.set(key, { moment, expiry });
      if (scope.isStopped) this.#forget(key);
      return view;
    };
    return (
      this.#reuse(key, signal) ??
      (await this.#rebuilds.run(() => this.#reuse(key, signal) ?? rebuild()))
    );
  }

  #reuse(key: string, signal: AbortSignal): VolumeView | null {
    if (this.#kept.get(key)?.moment.hasGivenWay === true) this.#forget(key);
    const kept = this.#kept.get(key);
    if (kept === undefined) return null;
    this.#kept.delete(key);
    this.#kept.set(key, kept);
    return kept.moment.view(signal);
  }

  #keepAtMost(count: number): void {
    for (const key of this.#kept.keys()) if (this.#kept.size > count) this.#forget(key);
  }

  #forget(key: string): void {
    const { moment, expiry } = must(this.#kept.get(key), () => `The moment ${key} is not kept`);
    this.#kept.delete(key);
    expiry.cancel();
    moment.release();
  }
}

/**
 * A rebuilt metadata database. It is deleted when its maker has released it, and all views are
 * disposed.
 */
class KeptMoment {
  readonly #parts: VolumeParts;
  readonly #past: PastMetadata;
  readonly #files: readonly MetadataFile[];
  readonly #tree: MetadataTree;
  readonly #pageCounts = new Map<DatabaseToken, number>();
  /** Null until a request needs a SQLite file. */
  #states: Map<DatabaseToken, FileState<PastRecord>> | null = null;
  #users = 1;

  constructor(parts: VolumeParts, past: PastMetadata) {
    using stack = new CleanupStack();
    const pages = stack.use(past.metadata.pages);
    const files = filesIn(pages, []);
    if (files === null) throw new NotMovedIn();
    this.#parts = parts;
    this.#past = past;
    this.#files = files;
    this.#tree = new MetadataTree(pages);
    stack.move();
  }

  get hasGivenWay(): boolean {
    return this.#past.metadata.pages.hasGivenWay;
  }

  view(signal: AbortSignal): VolumeView {
    this.#users++;
    return {
      tree: this.#tree,
      stat: (token) => this.#stat(token, signal),
      open: (token) => this.#open(token, signal),
      [Symbol.dispose]: () => this.release(),
    };
  }

  release(): void {
    if (--this.#users > 0) return;
    this.#tree[Symbol.dispose]();
    try {
      this.#past.metadata.pages[Symbol.dispose]();
    } catch (error) {
      // This may run in a timer. The next start deletes the file.
      this.#parts.logger.warn?.('Cannot delete a temporary file', { reason: messageOf(error) });
    }
  }

  async #stat(token: DatabaseToken, signal: AbortSignal): Promise<SqliteState> {
    const state = await this.#stateOf(token, signal);
    let pageCount = this.#pageCounts.get(token);
    if (pageCount === undefined) {
      pageCount = await pageCountOf({ ...this.#parts, signal }, state);
      this.#pageCounts.set(token, pageCount);
    }
    const index = state.redo === undefined ? state.index : null;
    return { group: state.group.id, index, pageCount };
  }

  async #open(token: DatabaseToken, signal: AbortSignal): ReturnType<VolumeView['open']> {
    const state = await this.#stateOf(token, signal);
    const { pages } = await rebuildFile(this.#past.filesFor({ ...this.#parts, signal }), state);
    using opening = new CleanupStack();
    const database = databaseOf(token, opening.use(pages));
    if (!isWhole(database)) throw lacksDatabase();
    const held = opening.move();
    return { ...database, [Symbol.dispose]: () => held.dispose() };
  }

  /** Gives the state that a restore would. If any file lacks its history, each is found alone. */
  async #stateOf(token: DatabaseToken, signal: AbortSignal): Promise<FileState<PastRecord>> {
    this.#states ??= new Map(await this.#find(this.#files, signal).catch(nullIf(isLack)));
    let state = this.#states.get(token);
    if (state === undefined) {
      const alone = this.#files.map((file) => ({ ...file, isWanted: file.token === token }));
      state = (await this.#find(alone, signal)).get(token);
    }
    if (state === undefined) throw lacksDatabase();
    this.#states.set(token, state);
    return { ...state, group: currentRecordOf(this.#parts, state.group) };
  }

  async #find(files: readonly MetadataFile[], signal: AbortSignal): Promise<FileStates> {
    const { metadata, filesFor, moment } = this.#past;
    const past = filesFor({ ...this.#parts, signal });
    return (await findFiles(metadata, past, { moment, files, loadedBy: moment })).files;
  }
}

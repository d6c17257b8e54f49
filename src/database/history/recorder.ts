import { finished, pause, type Task, TaskMutex } from '../../base/disk/task.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { type BaseFile, PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BodyWriter } from '../../sqlite/pages/body.ts';
import type { Change } from '../../sqlite/pages/live-state.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';
import { stateOf } from '../state/metadata.ts';
import type { State } from '../state/sequence.ts';
import {
  BLOCK_BYTES,
  type Checkpoint,
  encodeBlock,
  EntriesWriter,
  type KeptEntry,
} from './block.ts';
import type { HistoryFile } from './history-file.ts';
import type { HistoryStore } from './store.ts';

/** How many pages are compared in one turn of the event loop. They fill at most one block. */
const PAGES_PER_TURN = BLOCK_BYTES / PAGE_BYTES;

/** A waiting entry has a head of about this size, in a buffer that may be half empty. */
const ENTRY_HEAD_BYTES = 8;

/** A database as of its last checkpoint. */
export interface SavedPages extends BaseFile {
  readonly mark: StateMark | null;
  /** See `Checkpoint.sum`. */
  readonly sum: number;
}

/** Returns the state that a database has on disk. */
export function checkpointOf({ mark, pageCount, sum }: SavedPages): Checkpoint {
  const { index, digest, clockMs, settings } = stateOf(mark).start;
  return { index, digest, clockMs, settings, pageCount, sum };
}

/** Writes the history of one database that is in memory. */
export class Recorder {
  readonly group: GroupId;
  readonly main: MainFile;
  /** The state after the last applied entry. */
  last: State;
  /** Resolves when the entries up to the last seal are durable, or were given up. */
  sealSynced: Promise<void> = Promise.resolve();
  readonly #store: HistoryStore;
  /** Keeps one sync from skipping a file that another has only begun to sync. */
  readonly #syncing: TaskMutex;
  /** The entries of the next block. Views would keep buffers that the log has given up. */
  #pending: EntriesWriter | null = null;
  /** Where the first entries after the last checkpoint went. */
  #firstUnsaved: HistoryFile | 'unwritten' | 'nowhere' = 'unwritten';

  constructor(store: HistoryStore, group: GroupId, main: MainFile) {
    [this.#store, this.group, this.main] = [store, group, main];
    this.#syncing = new TaskMutex(store.options.clock);
    this.last = stateOf(main.mark).start;
    main.beforeChange = (change) => this.#save(change);
  }

  /** How long the history is kept: Infinity if none is recorded, and 0 if it needs a checkpoint. */
  get windowMs(): number {
    if (!this.#store.records(this.group)) return Infinity;
    const first = this.#firstUnsaved;
    // After a break, history begins again only with a checkpoint.
    if (first !== 'unwritten' && !this.#store.filesOf(this.group).some((one) => one === first))
      return 0;
    return this.#store.keepingOf(this.group)?.windowMs ?? 0;
  }

  /** Takes an applied entry, and the state after it. */
  take(entry: KeptEntry, state: State): void {
    // A seal may be the last entry before the database is removed.
    const isUrgent = state.header !== this.last.header;
    // The first entry gets a block of its own, which tells when the history begins.
    const isFirst = this.last.index === 0;
    if (this.#pending === null) this.#pending = new EntriesWriter(this.last, [entry]);
    else this.#pending.add(entry);
    this.last = state;
    if (this.#pending.dataBytes >= BLOCK_BYTES || isUrgent || isFirst) this.flush();
    else this.#store.unflushed.add(this, 2 * (entry.data.length + ENTRY_HEAD_BYTES));
    // The log is deleted next, and no checkpoint comes before that.
    if (isUrgent && state.header?.isSealed === true) this.sealSynced = finished(this.#sync());
  }

  /** Continues after a snapshot has replaced the database. */
  begin(state: State): void {
    this.flush();
    this.last = state;
  }

  /** Writes the waiting entries to the store, without a sync. */
  flush(): void {
    const entries = this.#pending;
    if (entries === null) return;
    this.#pending = null;
    this.#store.unflushed.remove(this);
    if (this.#store.records(this.group)) this.#store.append(this.group, entries.encode(this.last));
    if (this.#firstUnsaved !== 'unwritten') return;
    const newest = this.#store.filesOf(this.group).findLast(({ segment }) => segment === null);
    this.#firstUnsaved = newest ?? 'nowhere';
  }

  /** The log still has the waiting entries, so they are not written. */
  close(): void {
    this.#store.unflushed.remove(this);
  }

  /** Makes durable what leads back from `change` to the present `main.db`. */
  *#save(change: Change): Task<void> {
    this.flush();
    this.#firstUnsaved = 'unwritten';
    // A database that begins with a copy has no earlier state.
    const isFirst = this.last.index === 0;
    if (isFirst || change.mark.index === this.main.mark?.index) return;
    if (!this.#store.records(this.group)) return;
    try {
      yield* this.#saveUndo(change);
      this.#store.onCheckpoint(this.group);
      yield* this.#sync();
    } catch (error) {
      this.#store.giveUp(this.group, error);
    }
  }

  *#sync(): Task<void> {
    try {
      yield* this.#syncing.pass(() => this.#store.sync(this.group));
    } catch (error) {
      this.#store.giveUp(this.group, error);
    }
  }

  *#saveUndo({ mark, pages, changed }: Change): Task<void> {
    const { main } = this;
    const facts = { kind: 'undo', from: checkpointOf(main), to: stateOf(mark).start } as const;
    const common = Math.min(main.pageCount, pages.pageCount);
    const numbers = changed?.filter((page) => page <= common) ?? [];
    for (let page = changed === null ? 1 : common + 1; page <= main.pageCount; page++)
      numbers.push(page);
    // Slot 0 stays empty, slot 1 gets the new page, and slot 2 the old one.
    const memory = new SharedArrayBuffer(3 * PAGE_BYTES);
    const [body, slots] = [new BodyWriter(memory), new Uint8Array(memory)];
    const write = (): void => this.#store.append(this.group, encodeBlock(facts, body.take()));
    const saved = main.inOrder(main);
    for (const [at, page] of numbers.entries()) {
      if (page <= common) pages.read(page, slots, PAGE_BYTES);
      saved.read(page, slots, 2 * PAGE_BYTES);
      body.add(page, page <= common ? 1 : 0, 2);
      if (body.length >= BLOCK_BYTES) write();
      if (at % PAGES_PER_TURN === PAGES_PER_TURN - 1) yield pause(main.place.clock);
    }
    write();
  }
}

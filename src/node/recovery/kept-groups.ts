/** Opens all that a stopped node has of its groups: their own files, pinned ones, and history. */

import { accountOf } from '../../base/disk/account.ts';
import { finished } from '../../base/disk/task.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { HasState } from '../../cluster/archive/newer.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import type { LogPoint } from '../../cluster/databases/recovery-plan.ts';
import type { Survivor } from '../../cluster/databases/survivor.ts';
import type { StoredBlock } from '../../database/history/history-file.ts';
import { blocksOfLog, digestIn } from '../../database/history/log-blocks.ts';
import { Pace } from '../../database/history/pace.ts';
import { PageFile } from '../../database/history/page-file.ts';
import { openSaved } from '../../database/history/past.ts';
import type { SavedPages } from '../../database/history/recorder.ts';
import { HistoryStore } from '../../database/history/store.ts';
import { PinnedFiles } from '../../database/pinned/files.ts';
import { type Ancestry, ancestryOf } from '../../database/state/runs.ts';
import { reconcile } from '../../replication/host/groups/make-replica.ts';
import { scratchPathIn } from '../../replication/host/survivor.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { openCopy } from '../../sqlite/pages/copy.ts';
import { StateDirectory } from '../../sqlite/pages/state-directory.ts';
import { recordsAtStart } from './kept-catalog.ts';
import { KeptLine, type LineParts } from './kept-line.ts';
import { knownStates } from './known-states.ts';

const NO_HISTORY: LineParts['store'] = {
  *blocks() {},
  *entries() {},
  segments: () => [],
};

/** The lines of a group, the living one first. Disposing closes their files. */
export interface OpenedGroup extends Disposable {
  readonly record: DatabaseRecord;
  readonly lines: readonly KeptLine[];
}

/** It reads through the survivor's overlay, and writes only temporary files. */
export class KeptGroups {
  readonly survivor: Survivor;
  readonly pinned: PinnedFiles;
  /** See `recordsAtStart`. It leaves out the work of an interrupted recovery. */
  readonly records: readonly DatabaseRecord[];
  /** See `RecordsAtStart`. */
  readonly unreplaced: ReadonlySet<GroupId>;
  readonly dataPath: string;
  /** The last entry of each living group that was opened. */
  readonly ends: Map<GroupId, LogPoint> = new Map();
  readonly history: HistoryStore;
  readonly #pace: Pace;
  readonly #unusable: ReadonlySet<GroupId>;
  /** The group and the digest of each checkpoint that was opened. */
  readonly #checkpoints = new Set<string>();
  /** The last state of each line that was opened, by its group. */
  readonly #ancestries = new Map<GroupId, Ancestry[]>();
  #temporaries = 0;

  constructor(survivor: Survivor) {
    const { disk, storage } = survivor.examined;
    const { clock, logger } = survivor.ports;
    const newestId = survivor.unfinished?.newestId || Infinity;
    this.survivor = survivor;
    this.dataPath = storage.directory.path;
    this.pinned = new PinnedFiles({ disk, clock, dataPath: this.dataPath });
    const { records, unreplaced } = recordsAtStart(survivor, this.pinned.rows.values());
    this.records = records.filter(({ id }) => id <= newestId);
    this.unreplaced = unreplaced;
    this.#unusable = new Set(
      survivor.databases.flatMap((one) => (one.isUnusable ? one.group : [])),
    );
    this.#pace = new Pace(clock, null);
    const limits = { bytesMax: Infinity, temporaryPath: null };
    this.history = new HistoryStore({
      disk,
      clock,
      logger,
      path: `${this.dataPath}/history`,
      ...limits,
    });
    // Without its timer, the store deletes nothing.
    this.history.close();
  }

  /** It knows only the runs and checkpoints of groups that were opened, or have ended. */
  readonly hasState: HasState = (group, state) => {
    const isIn = (blocks: Iterable<StoredBlock>): boolean =>
      digestIn(blocks, state.index) === state.digest;
    const end = this.survivor.found.ends?.get(group);
    const known = [...(this.#ancestries.get(group) ?? []), ...(end ? [ancestryOf(end)] : [])];
    return (
      knownStates(() => known, this.history)(group, state) ||
      this.#checkpoints.has(`${group} ${state.digest}`) ||
      isIn(this.#logOf(group)) ||
      isIn(this.pinned.blocksOf(group))
    );
  };

  isUnusable({ id }: DatabaseRecord): boolean {
    return this.#unusable.has(id);
  }

  /** Returns where a log ended before an interrupted recovery, or Infinity. */
  endBeforeJumpOf({ id }: DatabaseRecord): Index {
    return this.survivor.unfinished?.jumps[id]?.[0] ?? Infinity;
  }

  /** A damaged checkpoint has no line. */
  async open(record: DatabaseRecord): Promise<OpenedGroup> {
    const { id: group } = record;
    const { disk, storage } = this.survivor.examined;
    using stack = new CleanupStack();
    const lines: KeptLine[] = [];
    const add = (
      saved: SavedPages | null,
      parts: Omit<LineParts, 'saved' | 'group' | 'pace'>,
    ): void => {
      if (saved === null) return;
      const line = new KeptLine({ ...parts, saved, group, pace: this.#pace });
      this.#checkpoints.add(`${group} ${line.checkpoint.digest}`);
      const end = line.isLiving ? line.pointAt(line.last) : null;
      if (end !== null) this.ends.set(group, end);
      lines.push(line);
    };
    const openFiles = async (path: string, stem: string): Promise<SavedPages | null> => {
      if (!disk.exists(path)) return null;
      const files = new StateDirectory({ disk, clock: this.survivor.ports.clock, path }, stem);
      const saved = await finished(openSaved(files)).catch(nullIf('corrupt'));
      return saved && stack.use(saved);
    };
    const own = await openFiles(storage.directory.databaseLocation(group), 'main');
    const isLiving = record.endedMs === null && !this.isUnusable(record);
    const snapshot = await this.#openUnfinishedSnapshot(group, own, stack);
    const log = this.#logOf(group);
    add(snapshot, { store: NO_HISTORY, log, isLiving });
    const retired = own?.mark ? null : await openFiles(this.history.options.path, String(group));
    // Without a checkpoint, the entries may still lead on from the empty state.
    const base = (retired?.mark ? retired : own) ?? (isLiving || retired ? EMPTY : null);
    add(base, { store: this.history, log, isLiving: isLiving && snapshot === null });
    if (this.pinned.rows.has(group)) {
      const aside = this.pinned.awaitsBase(group)
        ? own
        : await openFiles(this.pinned.path, String(group));
      add(aside, { store: NO_HISTORY, log: this.pinned.blocksOf(group), isLiving: false });
    }
    this.#ancestries.set(
      group,
      lines.map(({ ancestry }) => ancestry),
    );
    const opened = stack.move();
    return { record, lines, [Symbol.dispose]: () => opened.dispose() };
  }

  /** Creates a temporary file for `bytes` of pages. @throws {QuorliteError} `disk-full` */
  readonly makePages = (bytes: number): PageFile => {
    const { disk } = this.survivor.ports;
    const scratch = scratchPathIn(this.dataPath);
    const room = accountOf(disk).begin(scratch, 'copy');
    if (bytes > 0) room.renew(bytes);
    return new PageFile(disk, `${scratch}/pages-${++this.#temporaries}.tmp`, room);
  };

  /** Returns the snapshot that a crash has kept from replacing the checkpoint `own`. */
  async #openUnfinishedSnapshot(
    group: GroupId,
    own: SavedPages | null,
    stack: CleanupStack,
  ): Promise<SavedPages | null> {
    const { disk, storage, snapshots } = this.survivor.examined;
    const applied = own?.mark?.index ?? 0;
    const { unfinished } = reconcile(storage.restored(group), applied, snapshots.list(group));
    if (unfinished === null) return null;
    const place = { disk, clock: this.survivor.ports.clock, path: unfinished.path };
    const copy = await finished(openCopy(place)).catch(nullIf('corrupt'));
    if (copy === null) return null;
    stack.defer(() => copy.file.close());
    const { mark, sums, pages } = copy;
    return { mark, sum: sums.sum, pageCount: pages.pageCount, read: pages.read.bind(pages) };
  }

  #logOf(group: GroupId): StoredBlock[] {
    const log = this.survivor.examined.storage.restored(group);
    return log === null ? [] : [...blocksOfLog(log.entries, log.mark?.index ?? 0)];
  }
}

const EMPTY: SavedPages = { mark: null, pageCount: 0, sum: 0, read: () => {} };

import type { Disk } from '../../../base/disk/disk.ts';
import type { Task } from '../../../base/disk/task.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { EntryRun, WantedEntries } from '../../raft/compacted-entries.ts';
import type { Entry, Index, Position } from '../../raft/entry.ts';
import { entryBytes } from '../../raft/log.ts';
import type { HandoffFile } from '../handoff/file.ts';
import { unbrokenAfter } from '../handoff/rules.ts';
import { HandoffStore } from '../handoff/store.ts';

/** What a file takes on a disk beyond its content. */
const FILE_OVERHEAD_BYTES = 4096;

/** Only smaller files are joined, because that writes them again. */
const SMALL_FILE_BYTES = 32_768;

/** So many files stay in memory while they are being sent. */
const CACHED_MAX = 4;

/**
 * The folder `missed`, which is made for its first file. The files are like those of a witness. The
 * appends of one group must not overlap. All methods may throw a `QuorliteError` of the disk.
 */
export class MissedFiles {
  readonly #open: () => HandoffStore;
  #store: HandoffStore | null;
  readonly #cached = new Map<HandoffFile, EntryRun>();
  /** The position that each file was last found to have. */
  readonly #verified = new WeakMap<HandoffFile, Position>();
  readonly #deletions = { made: 0, durable: 0 };

  constructor(disk: Disk, path: string) {
    this.#open = () => new HandoffStore(disk, path, SMALL_FILE_BYTES);
    this.#store = disk.exists(path) ? this.#open() : null;
  }

  get groups(): GroupId[] {
    return this.#store?.groups ?? [];
  }

  /** The size of all files, and of the blobs that they name. */
  get bytes(): number {
    const total = this.#store?.total;
    return total === undefined ? 0 : total.bytes + total.files * FILE_OVERHEAD_BYTES;
  }

  bytesOf(group: GroupId): number {
    return this.filesOf(group).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Returns the files of a group, oldest first. The list may change with them. */
  filesOf(group: GroupId): readonly HandoffFile[] {
    return this.#store?.filesOf(group) ?? [];
  }

  /** Returns null if the file is no longer kept, or is damaged. Damage costs the older ones too. */
  read(file: HandoffFile): EntryRun | null {
    const run = this.#store?.read(file) ?? null;
    if (run === null && this.filesOf(file.group).includes(file)) this.release(file);
    return run;
  }

  /** See `CompactedEntries.read`. */
  entriesOf(group: GroupId, { after, logStart, bytesMax }: WantedEntries): EntryRun | null {
    if (unbrokenAfter(this.filesOf(group), logStart.index) > after) return null;
    if (!this.has(group, logStart)) return null;
    const file = this.filesOf(group).find((one) => one.after <= after && after < one.through);
    const run = file === undefined ? null : this.#readCached(file);
    if (run === null) return null;
    const skipped = after - run.previous.index;
    const { index, term } = run.entries[skipped - 1] ?? run.previous;
    const entries: Entry[] = [];
    let bytes = 0;
    for (const entry of run.entries.slice(skipped)) {
      if (bytes >= bytesMax || entry.index > logStart.index) break;
      entries.push(entry);
      bytes += entryBytes(entry);
    }
    return { previous: { index, term }, entries };
  }

  /** Whether a file has this entry. The entries before it then belong to its log (Raft §5.3). */
  has(group: GroupId, { index, term }: Position): boolean {
    const file = this.filesOf(group).find(
      ({ after, through }) => after < index && index <= through,
    );
    if (file === undefined) return false;
    const known = this.#verified.get(file);
    if (known?.index === index) return known.term === term;
    if (this.read(file)?.entries[index - file.after - 1]?.term !== term) return false;
    this.#verified.set(file, { index, term });
    return true;
  }

  /** See `HandoffStore.append`. */
  append(...given: Parameters<HandoffStore['append']>): Task<void> {
    this.#store ??= this.#open();
    return this.#store.append(...given);
  }

  /** Deletes the files up to an index. A crash before `sync` may bring them back. */
  release({ group, through }: { readonly group: GroupId; readonly through: Index }): void {
    if (!this.filesOf(group).some((file) => file.through <= through)) return;
    this.#deletions.made++;
    this.#store?.release(group, through);
  }

  /** Makes the deletions durable. */
  *sync(): Task<void> {
    const { made, durable } = this.#deletions;
    if (this.#store === null || made === durable) return;
    yield* this.#store.sync();
    this.#deletions.durable = made;
  }

  clearCache(): void {
    this.#cached.clear();
  }

  #readCached(file: HandoffFile): EntryRun | null {
    const run = this.#cached.get(file) ?? this.read(file);
    if (this.#cached.size === CACHED_MAX && !this.#cached.has(file)) this.clearCache();
    if (run !== null) this.#cached.set(file, run);
    return run;
  }
}

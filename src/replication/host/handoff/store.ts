/**
 * The folder `handoff` of a witness. It has files of entries, and for some groups a *gap*: an empty
 * file, whose name says up to which index the witness has dropped what a voter may still lack.
 */

import type { Disk } from '../../../base/disk/disk.ts';
import { readWhatIsLeft } from '../../../base/disk/read-part.ts';
import { parentOf, replaceFileSoon } from '../../../base/disk/replace-file.ts';
import { directorySynced, type Task } from '../../../base/disk/task.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { Entry, Index } from '../../raft/entry.ts';
import { entryBytes } from '../../raft/log.ts';
import {
  decodeHandoff,
  encodeHandoff,
  type EntryRun,
  type HandoffFile,
  handoffNameOf,
  parseHandoffName,
  splitRun,
} from './file.ts';

/** A file is read, sent and deleted whole. So it ends at this size of its entries, */
const FILE_BYTES = 1_048_576;
/** or at this size of their blobs. */
const ATTACHED_BYTES = 8_388_608;

const NO_FILES: readonly HandoffFile[] = [];

/** The tasks of a group must not overlap. All methods may throw a `QuorliteError` of the disk. */
export class HandoffStore {
  /** The number of files with entries, and the sum of their `bytes`. */
  readonly total: { files: number; bytes: number } = { files: 0, bytes: 0 };
  readonly #disk: Disk;
  readonly #path: string;
  /** A smaller file is written again with the entries that follow it. */
  readonly #smallBytes: number;
  readonly #files = new Map<GroupId, HandoffFile[]>();
  readonly #gaps = new Map<GroupId, Index>();

  /** Opens the folder, and deletes what a crash has left unfinished. */
  constructor(disk: Disk, path: string, smallBytes: number = FILE_BYTES / 2) {
    this.#smallBytes = smallBytes;
    this.#disk = disk;
    this.#path = path;
    this.#makeFolder();
    // A killed process may have left a name that is not durable yet.
    disk.syncDirectory(path);
    const names = disk.list(path);
    const files = names.flatMap((name) => parseHandoffName(name) ?? []);
    for (const file of files.sort((a, b) => a.through - b.through)) this.#add(file);
    for (const name of names) {
      const gap = /^(\d+)-(\d+)\.gap$/.exec(name);
      if (gap !== null) this.#addGap(Number(gap[1]), Number(gap[2]));
      if (name.endsWith('.tmp')) this.#remove(name);
    }
  }

  /** The groups with files, and those with a gap. */
  get groups(): GroupId[] {
    return [...this.#files.keys(), ...this.#gaps.keys()];
  }

  /** Returns the files of a group, oldest first. The list may change with the store. */
  filesOf(group: GroupId): readonly HandoffFile[] {
    return this.#files.get(group) ?? NO_FILES;
  }

  /** Returns the last index of a group's gap, or null if it has none. */
  gapOf(group: GroupId): Index | null {
    return this.#gaps.get(group) ?? null;
  }

  /** Returns null if the file is damaged, unreadable or missing. */
  read(file: HandoffFile): EntryRun | null {
    const content = readWhatIsLeft(this.#disk, `${this.#path}/${handoffNameOf(file)}`);
    return decodeHandoff(file, content);
  }

  /** Durably adds entries that follow those of the group's files. */
  *append(group: GroupId, run: EntryRun, attachedBytesOf: (entry: Entry) => number): Task<void> {
    const shareOf = (entry: Entry): number =>
      entryBytes(entry) / FILE_BYTES + attachedBytesOf(entry) / ATTACHED_BYTES;
    for (const part of splitRun(this.#withSmallFile(group, run), shareOf)) {
      const { previous, entries } = part;
      const bytes = entries.reduce((sum, one) => sum + entryBytes(one) + attachedBytesOf(one), 0);
      const file = {
        group,
        after: previous.index,
        through: previous.index + entries.length,
        bytes,
      };
      const content = encodeHandoff(group, part);
      const name = handoffNameOf(file);
      try {
        this.#restoreFolder();
        yield* replaceFileSoon(this.#disk, `${this.#path}/${name}`, content);
      } catch (error) {
        this.#remove(`${name}.tmp`);
        throw error;
      }
      this.#add(file);
    }
  }

  /** Deletes the files and the gap up to an index. Returns whether there were any. */
  release(group: GroupId, through: Index): boolean {
    const filesBefore = this.total.files;
    this.removeFiles(group, (file) => file.through <= through);
    const gap = this.gapOf(group);
    if (gap === null || gap > through) return this.total.files < filesBefore;
    this.#gaps.delete(group);
    this.#remove(gapNameOf(group, gap));
    return true;
  }

  /** Durably notes a gap. Only then may the files in it be deleted. */
  *noteGap(group: GroupId, through: Index): Task<void> {
    if (through <= (this.gapOf(group) ?? -1)) return;
    this.#restoreFolder();
    this.#writeGap(group, through);
    yield* this.sync();
    this.#addGap(group, through);
  }

  removeFiles(group: GroupId, isUnwanted: (file: HandoffFile) => boolean): void {
    const files = this.filesOf(group);
    const kept = files.filter((file) => !isUnwanted(file));
    if (kept.length === 0) this.#files.delete(group);
    else this.#files.set(group, kept);
    for (const file of files.filter(isUnwanted)) this.#removeFile(file);
  }

  /** Makes the deletions durable. */
  *sync(): Task<void> {
    this.#restoreFolder();
    yield directorySynced(this.#disk, this.#path);
  }

  #makeFolder(): void {
    this.#disk.makeDirectory(this.#path);
    this.#disk.syncDirectory(parentOf(this.#path));
  }

  /** Makes a deleted folder again, with its gaps. A lost file becomes a gap when it is read. */
  #restoreFolder(): void {
    if (this.#disk.exists(this.#path)) return;
    this.#makeFolder();
    for (const [group, through] of this.#gaps) this.#writeGap(group, through);
  }

  #writeGap(group: GroupId, through: Index): void {
    const path = `${this.#path}/${gapNameOf(group, through)}`;
    if (!this.#disk.exists(path)) this.#disk.open(path, 'create').close();
  }

  /** Begins a run with the group's last file if that is small, so that files stay few. */
  #withSmallFile(group: GroupId, run: EntryRun): EntryRun {
    const last = this.filesOf(group).at(-1);
    if (last?.through !== run.previous.index || last.bytes >= this.#smallBytes) return run;
    const earlier = this.read(last);
    if (earlier === null) return run;
    return { previous: earlier.previous, entries: earlier.entries.concat(run.entries) };
  }

  /** Adds a durable file, and deletes the shorter one that it replaces. */
  #add(file: HandoffFile): void {
    const files = this.#files.get(file.group) ?? [];
    const replaced = files.at(-1)?.after === file.after ? files.pop() : undefined;
    files.push(file);
    this.#files.set(file.group, files);
    this.total.files++;
    this.total.bytes += file.bytes;
    if (replaced !== undefined) this.#removeFile(replaced);
  }

  #addGap(group: GroupId, through: Index): void {
    const other = this.gapOf(group);
    this.#gaps.set(group, Math.max(through, other ?? through));
    if (other !== null) this.#remove(gapNameOf(group, Math.min(through, other)));
  }

  #removeFile(file: HandoffFile): void {
    this.total.files--;
    this.total.bytes -= file.bytes;
    this.#remove(handoffNameOf(file));
  }

  #remove(name: string): void {
    const path = `${this.#path}/${name}`;
    if (this.#disk.exists(path)) this.#disk.remove(path);
  }
}

function gapNameOf(group: GroupId, through: Index): string {
  return `${group}-${through}.gap`;
}

import type { Disk } from '../../src/base/disk/disk.ts';
import { syncedNames } from '../../src/base/disk/synced-names.ts';
/**
 * The simulated disk. A machine's disk survives process restarts. Each process accesses it through
 * its own `Disk`, whose blocking calls advance that process's clock.
 *
 * A power loss keeps all synced data. Of the unsynced 512-byte sectors it keeps none, all, a prefix
 * or a random subset. It can also lose the most recent unsynced directory changes. A process crash
 * loses nothing and makes nothing durable.
 */
import type { DiskImage } from './disk-image.ts';
import type { Events } from './events.ts';
import type { Inode } from './inode.ts';
import { SECTOR_BYTES, type TearStyle } from './inode.ts';
import type { Lifetime } from './lifetime.ts';
import { directoryOf, MountedDisk } from './mounted-disk.ts';
import type { Draw } from './random.ts';

/** The latency and the currently active faults of a disk. */
export interface DiskCondition {
  /** The mean duration of a sync, in milliseconds. */
  syncMs: number;
  /** A multiplier for the duration of every operation. */
  slowFactor: number;
  /** Syncs hang until this time. */
  hangUntil: number;
  /** The disk is full: files cannot be created or extended. */
  full: boolean;
  /** The next operation of this kind fails, once. */
  failNext: 'none' | 'sync' | 'write' | 'read' | 'directory';
  /**
   * If true, file syncs report success but do nothing. This is set only to inject a bug on purpose,
   * to test that the simulator detects the bug.
   */
  ignoresSyncs: boolean;
}

/** A directory change that a power loss may undo. */
type NameChange = { readonly at: number } & (
  | { readonly kind: 'link'; readonly path: string; readonly inode: Inode }
  | { readonly kind: 'unlink'; readonly path: string }
  | { readonly kind: 'rename'; readonly from: string; readonly path: string }
);

/** The kinds of silent corruption: a flipped bit, a lost write, or a write to the wrong place. */
export type Damage = 'bit-flip' | 'lost' | 'misdirected';

/**
 * Lost writes are not simulated in this many sectors at the end of a file. A node could not tell
 * such damage from a write that a crash interrupted.
 */
const TAIL_SECTORS = 8;

/** When choosing a file to corrupt, assume that files up to this size hold only a header. */
const FULL_BYTES = 4608;

/** What a power loss did to a disk. */
export interface TearReport {
  readonly style: TearStyle;
  /** The number of files that had unsynced writes. */
  readonly dirtyFiles: number;
}

/** A limit of a disk's size that writes obey. */
export interface DiskLimit {
  readonly freeBytes: number;
  /** Called before a file grows by `bytes`. Returns how many of them fit. */
  admit(bytes: number): number;
}

/** The disk of one machine. */
export class MachineDisk {
  readonly condition: DiskCondition = {
    syncMs: 0.5,
    slowFactor: 1,
    hangUntil: 0,
    full: false,
    failNext: 'none',
    ignoresSyncs: false,
  };
  /** If set, the free space is `bytes` minus the size of the files that count. */
  capacity: { readonly bytes: number; readonly counts: (path: string) => boolean } | null = null;
  /** If set, it replaces `capacity`, which only changes the figure and lets every write pass. */
  limit: DiskLimit | null = null;
  /** Whether a fault has changed or deleted a file behind the back of the node. */
  wasDamaged = false;
  readonly events: Events;
  /** Called once, when the next sync starts, with the time at which it will complete. */
  onSync: ((completesAt: number) => void) | null = null;
  readonly timing: Draw;
  readonly #faultRandom: Draw;
  #names = new Map<string, Inode>();
  readonly #durableNames = new Map<string, Inode>();
  /** The creation time of each directory. A new directory is durable immediately. */
  #directories = new Map<string, number>([['/', 0]]);
  #changes: NameChange[] = [];
  #nameSyncs: {
    readonly directory: string;
    readonly completesAt: number;
    /** The number of directory changes that this sync makes durable. */
    readonly changes: number;
  }[] = [];
  /** Files with a sync in progress. */
  readonly #syncing = new Set<Inode>();

  constructor(options: {
    readonly events: Events;
    /** The random source for the duration of operations. */
    readonly timing: Draw;
    /** The random source for data loss in crashes and for fault locations. */
    readonly faultRandom: Draw;
  }) {
    this.events = options.events;
    this.timing = options.timing;
    this.#faultRandom = options.faultRandom;
  }

  /** The disk as one process sees it. */
  mount(lifetime: Lifetime): Disk {
    return new MountedDisk(this, lifetime);
  }

  get freeBytes(): number {
    if (this.condition.full) return 0;
    if (this.limit !== null) return this.limit.freeBytes;
    if (this.capacity === null) return 1024 ** 4;
    let free = this.capacity.bytes;
    for (const [path, { size }] of this.#names) if (this.capacity.counts(path)) free -= size;
    return Math.max(0, free);
  }

  /** The size of all files. A file with several names counts once. */
  get storedBytes(): number {
    let bytes = 0;
    for (const { size } of new Set(this.#names.values())) bytes += size;
    return bytes;
  }

  /** Names of all files, sorted. */
  files(): string[] {
    return [...this.#names.keys()].sort();
  }

  find(path: string): Inode | undefined {
    return this.#names.get(path);
  }

  /** Returns a file if a power loss cannot take its name. */
  findDurable(path: string): Inode | undefined {
    this.settle(this.events.now);
    const inode = this.#names.get(path);
    return inode === this.#durableNames.get(path) ? inode : undefined;
  }

  /** Copies all that was written, or only what no power loss could take. */
  image(part: 'written' | 'durable'): DiskImage {
    this.settle(this.events.now);
    const files = new Map<string, Uint8Array>();
    const folders = new Set(this.directories());
    for (const [path, inode] of part === 'written' ? this.#names : this.#durableNames) {
      files.set(path, part === 'written' ? inode.contents() : inode.durableContents());
      folders.add(directoryOf(path));
    }
    return { folders: [...folders], files };
  }

  hasDirectory(path: string): boolean {
    return this.#directories.has(path);
  }

  /** Names of all directories. */
  directories(): string[] {
    return [...this.#directories.keys()];
  }

  /** Removes a directory. Like its creation, that is durable immediately. */
  removeDirectory(path: string): void {
    this.#directories.delete(path);
  }

  /** Creates a directory and its parents at time `at`. */
  addDirectory(path: string, at: number): void {
    let made = path;
    while (made !== '' && made !== '/') {
      if (!this.#directories.has(made)) this.#directories.set(made, at);
      made = made.slice(0, made.lastIndexOf('/'));
    }
  }

  link(path: string, inode: Inode, at: number): void {
    this.#names.set(path, inode);
    this.#changes.push({ at, kind: 'link', path, inode });
  }

  unlink(path: string, at: number): void {
    this.#names.delete(path);
    this.#changes.push({ at, kind: 'unlink', path });
  }

  rename(from: string, path: string, at: number): void {
    const inode = this.#names.get(from);
    if (inode === undefined) return;
    this.#names.delete(from);
    this.#names.set(path, inode);
    this.#changes.push({ at, kind: 'rename', from, path });
  }

  /** Starts a sync of `directory`. Its changes so far become durable at `completesAt`. */
  keepNames(directory: string, completesAt: number): void {
    this.#nameSyncs.push({ directory, completesAt, changes: this.#changes.length });
    this.#settleNames(this.events.now);
  }

  /** How long the sync that begins at `at` takes. */
  syncTakes(at: number): number {
    const { syncMs, slowFactor, hangUntil } = this.condition;
    const takes = (syncMs * 0.3 + this.timing.exponential(syncMs * 0.7)) * slowFactor;
    return hangUntil > at ? hangUntil - at + takes : takes;
  }

  /** Returns whether a failure was injected for the next operation of `kind`, and clears it. */
  fails(kind: DiskCondition['failNext']): boolean {
    if (this.condition.failNext !== kind) return false;
    this.condition.failNext = 'none';
    return true;
  }

  /**
   * Makes directory changes durable if their sync has completed by time `at`. A sync covers all
   * earlier changes in its directory, even if an older sync is still in progress.
   */
  #settleNames(at: number): void {
    for (;;) {
      const sync = this.#nameSyncs.find(({ completesAt }) => completesAt <= at);
      if (sync === undefined) return;
      const earlier = this.#changes.slice(0, sync.changes);
      const synced = syncedNames(earlier, ({ path }) => directoryOf(path) === sync.directory);
      for (const change of synced) this.#keepName(change);
      const kept = this.#changes.map((change) => synced.has(change));
      this.#changes = this.#changes.filter((change) => !synced.has(change));
      this.#nameSyncs = this.#nameSyncs
        .filter((other) => other !== sync)
        .map((other) => {
          const gone = kept.slice(0, other.changes).filter((covered) => covered).length;
          return { ...other, changes: other.changes - gone };
        });
    }
  }

  /**
   * Undoes the directory changes dated after the crash time `at`. A simulated blocking call moves
   * the process's own clock ahead of the simulation's clock. So the process may already have made
   * changes that lie in the future when it crashes.
   */
  #undoNames(at: number): void {
    this.#settleNames(at);
    this.#nameSyncs = [];
    this.#changes = this.#changes.filter((change) => change.at <= at);
    for (const [path, madeAt] of this.#directories) {
      if (madeAt > at) this.#directories.delete(path);
    }
    this.#names = new Map(this.#durableNames);
    for (const change of this.#changes) applyChange(this.#names, change);
    for (const path of this.#names.keys()) this.addDirectory(directoryOf(path), 0);
  }

  beginSync(inode: Inode, begunAt: number, completesAt: number): void {
    const { onSync } = this;
    this.onSync = null;
    onSync?.(completesAt);
    if (this.condition.ignoresSyncs) return;
    inode.beginSync(begunAt, completesAt);
    this.#syncing.add(inode);
  }

  /** Applies all syncs that have completed by `at`. */
  settle(at: number): void {
    this.#settleNames(at);
    if (this.#syncing.size === 0) return;
    for (const inode of this.#syncing) {
      inode.settle(at);
      if (!inode.isDirty) this.#syncing.delete(inode);
    }
  }

  /** Handles a process crash. The machine and its page cache survive. */
  onProcessEnd(at: number): void {
    this.settle(at);
    for (const inode of this.#names.values()) inode.undoAfter(at);
    this.#undoNames(at);
    for (const inode of this.#syncing) inode.dropSyncs();
    this.#syncing.clear();
  }

  /** Handles a power loss at time `at`. A random part of the unsynced data is lost. */
  onPowerLoss(at: number): TearReport {
    this.settle(at);
    for (const inode of this.#names.values()) inode.undoAfter(at);
    this.#undoNames(at);
    const style = this.#faultRandom.pick(['none', 'all', 'prefix', 'random', 'random'] as const);
    let dirtyFiles = 0;
    for (const inode of new Set([...this.#names.values(), ...this.#durableNames.values()])) {
      if (!inode.isDirty) {
        inode.reload();
        continue;
      }
      dirtyFiles++;
      inode.tear(style, this.#faultRandom);
    }
    this.#syncing.clear();
    const keep =
      style === 'all' ? this.#changes.length : this.#faultRandom.below(this.#changes.length + 1);
    for (const change of this.#changes.slice(0, style === 'none' ? 0 : keep))
      this.#keepName(change);
    this.#changes = [];
    this.#names = new Map(this.#durableNames);
    // A file whose removal was lost brings its directory back.
    for (const path of this.#names.keys()) this.addDirectory(directoryOf(path), 0);
    return { style, dirtyFiles };
  }

  /** Corrupts a file that `pick` accepts. Returns the location, or null if nothing was changed. */
  damage(how: Damage, pick: (path: string) => boolean): string | null {
    const candidates = this.files().filter((path) => pick(path));
    if (candidates.length === 0) return null;
    const usedOf = (path: string): number =>
      (this.#names
        .get(path)
        ?.durableContents()
        .findLastIndex((byte) => byte !== 0) ?? -1) + 1;
    // Prefer the newest log file, which is normally the last non-empty file in name order. Damage
    // there is the hardest test, because its entries may not have reached the database file yet.
    const full = candidates.filter((path) => usedOf(path) > FULL_BYTES);
    const newest = this.#faultRandom.percent(60) ? full.at(-1) : undefined;
    const path = newest ?? this.#faultRandom.pick(candidates);
    const inode = this.#names.get(path);
    const used = usedOf(path);
    if (inode === undefined || used === 0) return null;
    this.wasDamaged = true;
    if (how === 'bit-flip') {
      // Flip a bit near the start of the sector, because the rest may be unused padding.
      const sector = this.#faultRandom.below(Math.ceil(used / SECTOR_BYTES));
      const position = sector * SECTOR_BYTES + this.#faultRandom.below(160);
      inode.flip(position, 1 << this.#faultRandom.below(8));
      return `${path} at ${position}`;
    }
    // Skip the end of the file. A lost write there looks like a write that a crash interrupted.
    const sectors = Math.floor(used / SECTOR_BYTES) - TAIL_SECTORS;
    if (sectors <= 0) return null;
    const sector = this.#faultRandom.below(sectors);
    if (how === 'misdirected') inode.copySector(sector, this.#faultRandom.below(sectors));
    inode.loseSector(sector);
    return `${path} sector ${sector}`;
  }

  /** Flips the lowest bit of one byte of a file. */
  flip(path: string, position: number): void {
    const inode = this.#names.get(path);
    if (inode === undefined) throw new Error(`There is no file ${path}`);
    this.wasDamaged = true;
    inode.flip(position, 1);
  }

  /** Erases everything, as if the disk had been replaced. */
  wipe(): void {
    this.#names.clear();
    this.#durableNames.clear();
    this.#changes = [];
    this.#syncing.clear();
    this.#directories = new Map([['/', 0]]);
  }

  #keepName(change: NameChange): void {
    applyChange(this.#durableNames, change);
  }
}

function applyChange(names: Map<string, Inode>, change: NameChange): void {
  switch (change.kind) {
    case 'link':
      names.set(change.path, change.inode);
      break;
    case 'unlink':
      names.delete(change.path);
      break;
    case 'rename': {
      const inode = names.get(change.from);
      names.delete(change.from);
      if (inode !== undefined) names.set(change.path, inode);
      break;
    }
  }
}

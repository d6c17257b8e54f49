import type { Draw } from './random.ts';

/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;

/** A sync in progress: the sectors that it covers, and when it completes. */
interface PendingSync {
  readonly begunAt: number;
  readonly completesAt: number;
  readonly sectors: readonly number[];
  /** The concatenated contents of the sectors when the sync started. */
  readonly contents: Uint8Array;
  readonly size: number;
}

/**
 * The data needed to undo a write that is dated in the future. The simulator models a blocking call
 * by moving the process's clock ahead of the simulation's clock, so the process's next writes carry
 * a future time. If the process crashes before that time, those writes must be undone.
 */
interface EarlyWrite {
  readonly at: number;
  readonly position: number;
  readonly before: Uint8Array;
  readonly sizeBefore: number;
}

/** Which unsynced sectors survive a power loss. */
export type TearStyle = 'none' | 'all' | 'prefix' | 'random';

/** A simulated file, with its cached contents and its durable contents. */
export class Inode {
  #cached = new Uint8Array(0);
  #size = 0;
  #durable = new Uint8Array(0);
  #durableSize = 0;
  /** The sectors written since the last sync started, in the order of their first write. */
  #dirty = new Set<number>();
  #syncs: PendingSync[] = [];
  #early: EarlyWrite[] = [];
  /** True if the data on disk is corrupted while the page cache still has the correct data. */
  #isCorrupt = false;

  get size(): number {
    return this.#size;
  }

  /** The file size that is guaranteed to survive a power loss. */
  get durableSize(): number {
    return this.#durableSize;
  }

  get isDirty(): boolean {
    return this.#dirty.size > 0 || this.#syncs.length > 0 || this.#size !== this.#durableSize;
  }

  read(into: Uint8Array, position: number): number {
    const length = Math.max(0, Math.min(into.length, this.#size - position));
    const stored = this.#cached.subarray(position, position + length);
    into.set(stored);
    // A power failure can keep the size of a file without its last sectors.
    into.fill(0, stored.length, length);
    return length;
  }

  /** Returns a copy of the cached contents. */
  contents(): Uint8Array {
    return this.#cached.slice(0, this.#size);
  }

  /** Returns a copy of the durable contents. */
  durableContents(): Uint8Array {
    return this.#durable.slice(0, this.#durableSize);
  }

  /**
   * Writes to the page cache. `when.now` is the simulation's current time. `when.at` is the time of
   * the write. It can be later than `when.now`, because a process can run ahead of the simulation's
   * clock.
   */
  write(
    bytes: Uint8Array,
    position: number,
    when: { readonly at: number; readonly now: number },
  ): void {
    const end = position + bytes.length;
    if (bytes.length === 0) return;
    this.#cached = grown(this.#cached, end);
    if (when.at > when.now) {
      const before = this.#cached.slice(position, end);
      this.#early.push({ at: when.at, position, before, sizeBefore: this.#size });
    } else if (this.#early.length > 0) this.#early = [];
    this.#cached.set(bytes, position);
    this.#size = Math.max(this.#size, end);
    const last = Math.floor((end - 1) / SECTOR_BYTES);
    for (let at = Math.floor(position / SECTOR_BYTES); at <= last; at++) this.#dirty.add(at);
  }

  /** Shortens the file. The disk keeps its old end until a later sync completes. */
  truncate(size: number): void {
    this.#cached.fill(0, size);
    this.#size = size;
    this.#early = this.#early.filter(({ position }) => position < size);
    this.#dirty = new Set(this.#dirty.values().filter((sector) => sector * SECTOR_BYTES < size));
  }

  /** Starts a sync of all writes so far. They become durable at `completesAt`. */
  beginSync(begunAt: number, completesAt: number): void {
    const sectors = [...this.#dirty];
    this.#dirty = new Set();
    const contents = new Uint8Array(sectors.length * SECTOR_BYTES);
    forEachRun(sectors, (from, count) => {
      const at = (sectors[from] as number) * SECTOR_BYTES;
      const run = this.#cached.subarray(at, at + count * SECTOR_BYTES);
      contents.set(run, from * SECTOR_BYTES);
    });
    this.#syncs.push({ begunAt, completesAt, sectors, contents, size: this.#size });
  }

  /**
   * Simulates a failed sync. As on Linux, the cached pages are marked clean although they never
   * reached the disk (known as "fsyncgate").
   */
  failSync(): void {
    this.#dirty.clear();
  }

  /**
   * Applies the syncs that have completed by `now`. A sync makes all earlier writes durable, so
   * when one completes, any older sync that is still in progress is applied too.
   */
  settle(now: number): void {
    const last = this.#syncs.findLastIndex(({ completesAt }) => completesAt <= now);
    for (const { sectors, contents, size } of this.#syncs.splice(0, last + 1)) {
      forEachRun(sectors, (from, count) => {
        this.#keep(sectors[from] as number, contents, { from, count });
      });
      if (size < this.#durableSize) this.#durable.fill(0, size);
      this.#durableSize = size;
    }
  }

  /**
   * Handles a process crash at time `now`. The process may have run ahead of the simulation's
   * clock, so this undoes any writes and syncs with a start time later than `now`.
   */
  undoAfter(now: number): void {
    const never = this.#syncs.filter(({ begunAt }) => begunAt > now);
    this.#syncs = this.#syncs.filter(({ begunAt }) => begunAt <= now);
    for (const { sectors } of never) for (const sector of sectors) this.#dirty.add(sector);
    for (const { at, position, before, sizeBefore } of this.#early.toReversed()) {
      if (at <= now) continue;
      this.#cached.set(before, position);
      this.#size = sizeBefore;
    }
    this.#early = [];
  }

  /** Cancels the pending syncs of a dead process. Their data stays dirty in the page cache. */
  dropSyncs(): void {
    for (const { sectors } of this.#syncs) for (const sector of sectors) this.#dirty.add(sector);
    this.#syncs = [];
  }

  /** Simulates a power loss. `style` decides which unsynced sectors survive. */
  tear(style: TearStyle, draw: Draw): void {
    const left: { readonly sector: number; readonly contents: Uint8Array; readonly i: number }[] =
      [];
    for (const { sectors, contents } of this.#syncs) {
      sectors.forEach((sector, i) => left.push({ sector, contents, i }));
    }
    for (const sector of this.#dirty) {
      const at = sector * SECTOR_BYTES;
      const contents = new Uint8Array(SECTOR_BYTES);
      contents.set(this.#cached.subarray(at, at + SECTOR_BYTES));
      left.push({ sector, contents, i: 0 });
    }
    const prefix = draw.below(left.length + 1);
    let grew = false;
    left.forEach(({ sector, contents, i }, order) => {
      const survives =
        style === 'all' ||
        (style === 'prefix' && order < prefix) ||
        (style === 'random' && draw.percent(50));
      if (!survives) return;
      this.#keep(sector, contents, { from: i, count: 1 });
      grew = true;
    });
    if (grew && this.#size > this.#durableSize && draw.percent(50)) this.#durableSize = this.#size;
    this.#syncs = [];
    this.#dirty = new Set();
    this.#size = this.#durableSize;
    this.#durable.fill(0, this.#size);
    this.#cached = this.#durable.slice(0, this.#size);
  }

  /** Flips one bit, both on disk and in the cache. */
  flip(position: number, mask: number): void {
    if (position >= this.#durableSize) return;
    this.#durable[position] = (this.#durable[position] ?? 0) ^ mask;
    if (position < this.#size) this.#cached[position] = (this.#cached[position] ?? 0) ^ mask;
  }

  /** Loses the end of the file, both on disk and in the cache. */
  cut(size: number): void {
    this.#cached.fill(0, size);
    this.#durable.fill(0, size);
    this.#size = Math.min(this.#size, size);
    this.#durableSize = Math.min(this.#durableSize, size);
  }

  /** Drops the page cache at a reboot, which exposes any corruption on disk. */
  reload(): void {
    if (!this.#isCorrupt) return;
    this.#isCorrupt = false;
    this.#cached = this.#durable.slice(0, this.#size);
  }

  /** Simulates a lost write by zeroing the sector on disk. */
  loseSector(sector: number): void {
    this.#isCorrupt = true;
    this.#durable.fill(0, sector * SECTOR_BYTES, (sector + 1) * SECTOR_BYTES);
  }

  /** Simulates a misdirected write by copying one sector over another on disk. */
  copySector(from: number, to: number): void {
    this.#isCorrupt = true;
    const start = from * SECTOR_BYTES;
    this.#durable.copyWithin(to * SECTOR_BYTES, start, start + SECTOR_BYTES);
  }

  /**
   * Copies `count` sectors to the file's durable contents. `from` is the first sector to read in
   * `contents`, and `sector` is the first sector to write in the file.
   */
  #keep(
    sector: number,
    contents: Uint8Array,
    { from, count }: { readonly from: number; readonly count: number },
  ): void {
    const at = sector * SECTOR_BYTES;
    this.#durable = grown(this.#durable, at + count * SECTOR_BYTES);
    this.#durable.set(contents.subarray(from * SECTOR_BYTES, (from + count) * SECTOR_BYTES), at);
  }
}

/** Calls `take` with the start and length of each run of consecutive sectors. */
function forEachRun(sectors: readonly number[], take: (from: number, count: number) => void): void {
  for (let from = 0, at = 1; at <= sectors.length; at++) {
    if (at < sectors.length && sectors[at] === (sectors[at - 1] as number) + 1) continue;
    take(from, at - from);
    from = at;
  }
}

function grown(bytes: Uint8Array<ArrayBuffer>, length: number): Uint8Array<ArrayBuffer> {
  if (bytes.length >= length) return bytes;
  const larger = new Uint8Array(Math.max(SECTOR_BYTES, bytes.length * 2, length));
  larger.set(bytes);
  return larger;
}

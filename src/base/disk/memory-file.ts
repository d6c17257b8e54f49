import { SECTOR_BYTES } from './disk.ts';

/** The numbers of the sectors that have been written but not synced. */
export type PendingSectors = ReadonlySet<number>;

/** An in-memory file that tracks its visible and its durable contents separately. */
export class MemoryFile {
  #bytes = new Uint8Array(0);
  #size = 0;
  #durable = new Uint8Array(0);
  #durableSize = 0;
  readonly #dirty = new Set<number>();

  get size(): number {
    return this.#size;
  }

  /** A view of the contents. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#size);
  }

  read(into: Uint8Array, position: number): number {
    const part = this.bytes.subarray(position, position + into.length);
    into.set(part);
    return part.length;
  }

  write(bytes: Uint8Array, position: number): void {
    const end = position + bytes.length;
    this.#bytes = grown(this.#bytes, end);
    this.#bytes.set(bytes, position);
    this.#size = Math.max(this.#size, end);
    for (let at = Math.floor(position / SECTOR_BYTES); at * SECTOR_BYTES < end; at++) {
      this.#dirty.add(at);
    }
  }

  /** The durable contents stay until the next sync. */
  truncate(length: number): void {
    this.#bytes.fill(0, length);
    this.#size = length;
    for (const sector of this.#dirty)
      if (sector * SECTOR_BYTES >= length) this.#dirty.delete(sector);
  }

  /** Returns the sectors that a sync started now would make durable. */
  pending(): PendingSectors {
    return new Set(this.#dirty);
  }

  /** Makes the given sectors and the file size durable. */
  sync(sectors: PendingSectors = this.pending()): void {
    for (const sector of sectors) this.#keep(sector);
    this.#durableSize = this.#size;
    this.#durable = grown(this.#durable, this.#size).fill(0, this.#size);
  }

  /** Marks dirty sectors as clean without making them durable, as a failed sync does. */
  drop(): void {
    this.#dirty.clear();
  }

  /**
   * Simulates a power failure. `loses` decides which unsynced sectors are lost. Sectors that a
   * failed sync discarded (see `drop`) are always lost.
   */
  crash(loses: (sector: number) => boolean): void {
    for (const sector of this.pending()) {
      if (loses(sector)) continue;
      this.#keep(sector);
      this.#durableSize = Math.max(
        this.#durableSize,
        Math.min(this.#size, (sector + 1) * SECTOR_BYTES),
      );
    }
    this.#dirty.clear();
    this.#durable = grown(this.#durable, this.#durableSize);
    this.#bytes = this.#durable.slice(0, this.#durableSize);
    this.#size = this.#durableSize;
  }

  flip(offset: number, mask: number): void {
    this.#bytes[offset] = (this.#bytes[offset] ?? 0) ^ mask;
    if (offset < this.#durableSize) this.#durable[offset] = (this.#durable[offset] ?? 0) ^ mask;
  }

  copy(): MemoryFile {
    const file = new MemoryFile();
    file.#bytes = this.#bytes.slice(0, this.#size);
    file.#size = this.#size;
    file.#durable = this.#durable.slice(0, this.#durableSize);
    file.#durableSize = this.#durableSize;
    for (const sector of this.#dirty) file.#dirty.add(sector);
    return file;
  }

  #keep(sector: number): void {
    const from = sector * SECTOR_BYTES;
    const to = Math.min(from + SECTOR_BYTES, this.#size);
    if (from >= to) return;
    this.#durable = grown(this.#durable, to);
    this.#durable.set(this.#bytes.subarray(from, to), from);
    this.#dirty.delete(sector);
  }
}

function grown(bytes: Uint8Array<ArrayBuffer>, size: number): Uint8Array<ArrayBuffer> {
  if (bytes.length >= size) return bytes;
  const larger = new Uint8Array(Math.max(size, bytes.length * 2));
  larger.set(bytes);
  return larger;
}

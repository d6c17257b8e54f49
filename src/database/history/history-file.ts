import type { Disk } from '../../base/disk/disk.ts';
import { hasCode } from '../../base/pure/errors.ts';
import type { Index } from '../../replication/raft/entry.ts';
import {
  type BlockHead,
  type Checkpoint,
  decodeHead,
  HEAD_BYTES,
  headSumOf,
  isIntact,
} from './block.ts';
import type { IndexRange } from './ranges.ts';

/** A block on disk. */
export interface StoredBlock extends BlockHead {
  /** Equal blocks have the same. */
  readonly headSum: number;
  /** Returns the whole block, or null if it is damaged or has been deleted. */
  read(): Uint8Array | null;
}

/** What is known about the content of a file. */
export interface Summary {
  bytes: number;
  /** Its highest stamp, and that of its last block. They differ after a jump of the clock. */
  newestMs: number;
  lastMs: number;
  /** Its lowest and its highest log index. */
  after: Index;
  through: Index;
}

/** A file of blocks. Only the process that has created it appends to it, so its end may be torn. */
export class HistoryFile {
  /** Whether it is damaged, or depends on a file that is. See `HistoryDamage.condemn`. */
  isCondemned = false;
  /** False if this process has written it. */
  mayBeTorn = true;
  readonly path: string;
  /** Its range if it is a segment, or null if this node has recorded it. */
  readonly segment: IndexRange | null;
  readonly #disk: Disk;
  #summary: Summary | null = null;
  /** No block before this position goes beyond this log index. */
  #skipped = { position: 0, through: 0 };

  constructor(disk: Disk, path: string, segment: IndexRange | null = null) {
    this.segment = segment;
    this.#disk = disk;
    this.path = path;
  }

  /** Creates an empty file. */
  static create(disk: Disk, path: string): HistoryFile {
    disk.open(path, 'create').close();
    const file = new HistoryFile(disk, path);
    file.#summary = { bytes: 0, newestMs: 0, lastMs: 0, after: Infinity, through: 0 };
    file.mayBeTorn = false;
    return file;
  }

  /** Whether `summary` needs no disk access. */
  get isKnown(): boolean {
    return this.#summary !== null;
  }

  get summary(): Summary {
    if (this.#summary !== null) return this.#summary;
    const summary = { bytes: 0, newestMs: 0, lastMs: 0, after: Infinity, through: 0 };
    for (const head of this.blocks(-1)) add(summary, head);
    this.#summary = summary;
    return summary;
  }

  append(block: Uint8Array): void {
    const file = this.#disk.open(this.path, 'existing');
    try {
      file.write(block, this.summary.bytes);
    } finally {
      file.close();
    }
    add(this.summary, decodeHead(block) as BlockHead);
  }

  /** Lists the blocks that go beyond the log index `after`, up to the first damaged header. */
  blocks(after: Index): StoredBlock[] {
    try {
      return this.#list(after);
    } catch (error) {
      // A file that is known to be missing or unreadable must not hide the others.
      if (this.isCondemned && hasCode(error, 'disk')) return [];
      throw error;
    }
  }

  #list(after: Index): StoredBlock[] {
    if (after >= (this.#summary?.through ?? Infinity)) return [];
    const [blocks, bytes] = [[] as StoredBlock[], new Uint8Array(HEAD_BYTES)];
    const file = this.#disk.open(this.path, 'existing');
    try {
      const size = this.#summary?.bytes ?? file.size();
      for (let at = after >= this.#skipped.through ? this.#skipped.position : 0; at < size;) {
        const [position, head] = [at, decodeHead(bytes.subarray(0, file.read(bytes, at)))];
        if (head === null || position + head.bytes > size) break;
        at += head.bytes;
        if (head.to.index > after)
          blocks.push({
            ...head,
            headSum: headSumOf(bytes),
            read: () => this.#read(position, head),
          });
        else if (blocks.length === 0) this.#skipped = { position: at, through: after };
      }
    } finally {
      file.close();
    }
    return blocks;
  }

  #read(position: number, { bytes }: BlockHead): Uint8Array | null {
    if (!this.#disk.exists(this.path)) return null;
    const block = new Uint8Array(bytes);
    const file = this.#disk.open(this.path, 'existing');
    try {
      file.read(block, position);
    } finally {
      file.close();
    }
    return isIntact(block) ? block : null;
  }
}

/** Yields the checkpoints from which the entries are kept, except for the present one. */
export function* checkpointsIn(blocks: Iterable<BlockHead>): Generator<Checkpoint> {
  let [first, last] = [null as BlockHead | null, -1];
  for (const block of blocks) {
    if (block.kind === 'entries') {
      // A power loss can take one file and leave the next. The restart writes both again.
      if (first === null || block.from.index < first.from.index) first = block;
    } else if (first !== null && block.from.index >= Math.max(first.from.index, last + 1)) {
      last = block.from.index;
      // The empty state has no time of its own.
      yield { ...block.from, clockMs: block.from.clockMs || first.to.clockMs };
    }
  }
}

function add(summary: Summary, { bytes, from, to }: BlockHead): void {
  summary.after = Math.min(summary.after, from.index);
  summary.bytes += bytes;
  summary.newestMs = Math.max(summary.newestMs, to.clockMs);
  summary.lastMs = to.clockMs;
  summary.through = Math.max(summary.through, to.index);
}

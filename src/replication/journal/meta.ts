import { checksum } from '../../base/disk/crc.ts';
import type { Disk, DiskFile, SyncDone } from '../../base/disk/disk.ts';
import { parentOf } from '../../base/disk/replace-file.ts';
/**
 * The `meta` file holds state that must survive damage to the end of the journal, such as each Raft
 * group's term and vote. The file has two slots that are written alternately, so one is always
 * intact. The newest valid slot is used. A slot has as many blocks as its groups need. The blocks
 * of the two slots alternate in the file, so each can grow without touching the other.
 *
 * A new term or vote is first written to the journal, and then written and synced here. Only then
 * does the node respond in that term. A damaged journal therefore cannot make the node forget the
 * term.
 */
import { ByteReader, ByteWriter, equalBytes } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { HardState } from '../raft/entry.ts';
import { RESTORE_OR_REJOIN } from './report.ts';
import { checkIdentity, type Identity } from './segment.ts';

/** Size of a block of the meta file. */
export const META_BLOCK_BYTES = 4096;
/** Format version of a meta slot. */
export const META_VERSION = 1;

const MAGIC = Uint8Array.from([0x71, 0x75, 0x6f, 0x72, 0x6c, 0x6d, 0x65, 0x74]); // quorlmet
const CRC_AT = META_BLOCK_BYTES - 4;

/** What follows the groups of a block. Only releases up to 0.2 omit groups that do not fit. */
const REST = { omitted: 0, none: 1, nextBlock: 2 } as const;

/** The longest encoding of a group, its term and its vote. */
const GROUP_BYTES_MAX = 12;
/** How many groups of the longest encoding a block holds, beside 1 KiB of node ids. */
const BLOCK_GROUPS_MIN = (META_BLOCK_BYTES - 1024) / GROUP_BYTES_MAX;

/** The term and vote of a group. */
export interface MetaGroup {
  readonly group: GroupId;
  readonly hardState: HardState;
}

/** The contents of one of the meta file's two slots. */
export interface Meta {
  /** Incremented each time a slot is written. */
  readonly version: number;
  readonly identity: Identity;
  /** Number of the newest journal file that holds data. Recovery fails if that file is missing. */
  readonly segment: number;
  /** Sequence number of the last journal frame known to be durable. */
  readonly durableSeq: number;
  readonly groups: readonly MetaGroup[];
  /** False if an older release has omitted groups; `groups` then holds only the first ones. */
  readonly complete: boolean;
}

/** A decoded slot, or the reason why it cannot be used. */
export type Slot =
  | { readonly kind: 'valid'; readonly meta: Meta; readonly blocks: readonly Uint8Array[] }
  | { readonly kind: 'empty' }
  | { readonly kind: 'damaged' }
  | { readonly kind: 'newer'; readonly format: number };

/** Reads and writes the `meta` file. */
export class MetaFile {
  readonly #file: DiskFile;
  #meta: Meta;
  /** The number of slots that were found damaged when the file was opened. */
  readonly damagedSlots: number;

  /** Internal. Call `MetaFile.create` or `MetaFile.open` instead. */
  constructor(file: DiskFile, meta: Meta, damagedSlots: number) {
    this.#file = file;
    this.#meta = meta;
    this.damagedSlots = damagedSlots;
  }

  /** The contents of the most recently written slot. */
  get meta(): Meta {
    return this.#meta;
  }

  /** Creates and syncs the meta file of a new data directory. */
  static create(disk: Disk, path: string, identity: Identity): MetaFile {
    const temporary = `${path}.tmp`;
    if (disk.exists(temporary)) disk.remove(temporary);
    const file = disk.open(temporary, 'create');
    const meta: Meta = {
      version: 1,
      identity,
      segment: 0,
      durableSeq: 0,
      groups: [],
      complete: true,
    };
    const created = new MetaFile(file, meta, 0);
    created.#write(meta);
    file.sync();
    disk.rename(temporary, path);
    disk.syncDirectory(parentOf(path));
    return created;
  }

  /**
   * Opens the meta file and checks that it belongs to this node. The file has two slots, which are
   * written alternately. This method rewrites and syncs the newer one.
   *
   * The sync is needed because a killed process may have left the newer slot unsynced. The next
   * write goes to the older slot. Both slots would then be unsynced, and a power failure could
   * damage both.
   *
   * The rewrite is needed because an earlier sync may have failed. The kernel then marks the
   * unwritten pages as clean, so another sync alone would skip them. The rewrite is safe, because
   * it writes identical bytes.
   *
   * @throws {QuorliteError} `corrupt` if neither slot is valid, `wrong-version`,
   * `wrong-incarnation`
   */
  static open(disk: Disk, path: string, identity: Identity): MetaFile {
    const bytes = disk.readAll(path);
    const slots = [0, 1].map((slot) => decodeSlot(blocksOf(bytes, slot)));
    const newer = slots.find((slot) => slot.kind === 'newer');
    if (newer?.kind === 'newer') {
      throw new QuorliteError(
        'wrong-version',
        `Cannot read ${path}: it has format ${newer.format}, ` +
          `but this release supports only format ${META_VERSION}`,
      );
    }
    const [newest] = slots
      .filter((slot) => slot.kind === 'valid')
      .sort((left, right) => right.meta.version - left.meta.version);
    if (newest === undefined) {
      throw new QuorliteError(
        'corrupt',
        `Cannot read ${path}: both metadata copies are damaged, so the Raft terms and votes are ` +
          'unknown. ' +
          RESTORE_OR_REJOIN,
      );
    }
    const { meta, blocks } = newest;
    checkIdentity(path, meta.identity, identity);
    const damaged = slots.filter((slot) => slot.kind === 'damaged').length;
    disk.syncDirectory(parentOf(path));
    const file = disk.open(path, 'existing');
    try {
      writeBlocks(file, meta.version, blocks);
      file.sync();
    } catch (error) {
      file.close();
      throw error;
    }
    return new MetaFile(file, meta, damaged);
  }

  /**
   * Writes `fields` to the older of the meta file's two slots. The caller must sync the file before
   * calling `save` again.
   */
  save(fields: Pick<Meta, 'identity' | 'segment' | 'durableSeq' | 'groups'>): void {
    this.#write({ ...fields, version: this.#meta.version + 1, complete: true });
  }

  sync(): void {
    this.#file.sync();
  }

  syncSoon(done: SyncDone): void {
    this.#file.syncSoon(done);
  }

  close(): void {
    this.#file.close();
  }

  #write(meta: Meta): void {
    // Allocate the space for any terms now, so that an election needs none on a full disk.
    const blocks = Math.max(1, Math.ceil(meta.groups.length / BLOCK_GROUPS_MIN));
    const size = this.#file.size();
    const missing = 2 * blocks * META_BLOCK_BYTES - size;
    if (missing > 0) this.#file.write(new Uint8Array(missing), size);
    this.#meta = meta;
    writeBlocks(this.#file, meta.version, encodeSlot(meta));
  }
}

/** Returns the blocks that slot 0 or 1 can use in the bytes of a meta file. */
export function blocksOf(file: Uint8Array, slot: number): Uint8Array[] {
  const blocks: Uint8Array[] = [];
  for (let at = slot * META_BLOCK_BYTES; at < file.length; at += 2 * META_BLOCK_BYTES)
    blocks.push(file.subarray(at, at + META_BLOCK_BYTES));
  return blocks;
}

function writeBlocks(file: DiskFile, version: number, blocks: readonly Uint8Array[]): void {
  for (const [at, block] of blocks.entries())
    file.write(block, (2 * at + (version % 2)) * META_BLOCK_BYTES);
}

/**
 * Encodes `meta` as the blocks of a slot. The checksum of each block seeds that of the next, so
 * blocks of different writes never form a valid slot.
 */
export function encodeSlot(meta: Omit<Meta, 'complete'>): Uint8Array[] {
  const { node, incarnation, cluster } = meta.identity;
  const blocks: Uint8Array[] = [];
  let crc = 0;
  let next = 0;
  do {
    const out = new ByteWriter(META_BLOCK_BYTES);
    out.raw(MAGIC).u32(META_VERSION).u53(meta.version).u53(meta.segment).u53(meta.durableSeq);
    out
      .text(node)
      .text(incarnation)
      .text(cluster ?? '');
    next = writeGroups(out, meta.groups, next);
    const block = new Uint8Array(META_BLOCK_BYTES);
    block.set(out.view());
    crc = checksum(block.subarray(0, CRC_AT), crc);
    new DataView(block.buffer).setUint32(CRC_AT, crc, true);
    blocks.push(block);
  } while (next < meta.groups.length);
  return blocks;
}

/** Fills a block with the groups from position `first` on. Returns the position after the last. */
function writeGroups(out: ByteWriter, groups: readonly MetaGroup[], first: number): number {
  // To save space, each node id is stored once, in `names`. A group's vote is an index into it.
  const names: string[] = [];
  const nameBytes = new ByteWriter(META_BLOCK_BYTES);
  const list = new ByteWriter(META_BLOCK_BYTES);
  // Leave room for the flag and the two counts.
  const available = CRC_AT - out.length - 5;
  let next = first;
  for (let one = groups[next]; one !== undefined; one = groups[++next]) {
    const { term, vote } = one.hardState;
    const isNew = vote !== null && !names.includes(vote);
    // A UTF-16 code unit takes at most three bytes, and the length two.
    const needed = GROUP_BYTES_MAX + (isNew ? 2 + 3 * vote.length : 0);
    if (next > first && list.length + nameBytes.length + needed > available) break;
    if (isNew) {
      names.push(vote);
      nameBytes.text(vote);
    }
    list
      .varint(one.group)
      .varint(term)
      .varint(vote === null ? 0 : names.indexOf(vote) + 1);
  }
  out.u8(next < groups.length ? REST.nextBlock : REST.none);
  out
    .varint(names.length)
    .raw(nameBytes.view())
    .varint(next - first)
    .raw(list.view());
  return next;
}

/** Decodes the slot that begins `blocks`, or reports that it is empty, damaged or too new. */
export function decodeSlot(blocks: readonly Uint8Array[]): Slot {
  const groups: MetaGroup[] = [];
  let crc = 0;
  for (const [at, block] of blocks.entries()) {
    if (block.length !== META_BLOCK_BYTES) break;
    if (at === 0 && block.every((byte) => byte === 0)) return { kind: 'empty' };
    crc = checksum(block.subarray(0, CRC_AT), crc);
    if (crc !== new ByteReader(block, CRC_AT).u32()) break;
    const reader = new ByteReader(block);
    if (!equalBytes(reader.raw(MAGIC.length), MAGIC)) break;
    const format = reader.u32();
    if (format !== META_VERSION) return { kind: 'newer', format };
    const [version, segment, durableSeq] = [reader.u53(), reader.u53(), reader.u53()];
    const [node, incarnation, cluster] = [reader.text(), reader.text(), reader.text()];
    const rest = reader.u8();
    groups.push(...readGroups(reader));
    if (reader.failed) break;
    if (rest === REST.nextBlock) continue;
    const identity: Identity = { node, incarnation, cluster: cluster === '' ? null : cluster };
    const meta = { version, identity, segment, durableSeq, groups, complete: rest === REST.none };
    return { kind: 'valid', meta, blocks: blocks.slice(0, at + 1) };
  }
  return { kind: 'damaged' };
}

function readGroups(reader: ByteReader): MetaGroup[] {
  const names: string[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) names.push(reader.text());
  const groups: MetaGroup[] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--) {
    const group = reader.varint();
    const term = reader.varint();
    const vote = reader.varint();
    groups.push({
      group,
      hardState: { term, vote: vote === 0 ? null : (names[vote - 1] ?? null) },
    });
  }
  return groups;
}

import { checksum } from '../../base/disk/crc.ts';
import type { Disk, DiskFile, SyncDone } from '../../base/disk/disk.ts';
import { readWhatIsLeft } from '../../base/disk/read-part.ts';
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
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { HardState } from '../raft/entry.ts';
import type { HeldWrites } from './held-writes.ts';
import type { Change } from './ledger.ts';
import { NoRoom } from './no-room.ts';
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

/** What every block of a slot repeats. */
type Head = Omit<Meta, 'groups' | 'complete'>;

/** A decoded slot, or the reason why it cannot be used. */
export type Slot =
  | { readonly kind: 'valid'; readonly meta: Meta; readonly blocks: readonly Uint8Array[] }
  | { readonly kind: 'empty' }
  | { readonly kind: 'damaged' }
  | { readonly kind: 'newer'; readonly format: number };

/** The groups that share a block, and their encoding unless one has changed. */
interface Page {
  readonly states: Map<GroupId, HardState>;
  bodies: readonly Uint8Array[] | null;
}

/** Reads and writes the `meta` file. A change encodes only the groups of its block again. */
export class MetaFile {
  #file: DiskFile;
  readonly #pages = new Set<Page>();
  readonly #pageOf = new Map<GroupId, Page>();
  /** What the newest slot says. */
  #head: Head;
  /** The room in a block for which the pages are encoded. */
  #room = 0;
  #isStarved = false;
  #held: HeldWrites | null = null;
  /** The contents of the newest slot when the file was opened. */
  readonly meta: Meta;
  /** The number of slots that were found damaged when the file was opened. */
  readonly damagedSlots: number;

  /** Internal. Call `MetaFile.create` or `MetaFile.open` instead. */
  constructor(file: DiskFile, meta: Meta, damagedSlots: number) {
    this.#file = file;
    this.meta = meta;
    this.#head = meta;
    this.damagedSlots = damagedSlots;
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

  /** From now on, `held` keeps the overwrites that the disk refuses. */
  protectWith(held: HeldWrites): void {
    this.#held = held;
    this.#file = held.protect(this.#file);
  }

  /** Whether the last call of `makeRoomFor` has found no room. */
  get isStarved(): boolean {
    return this.#isStarved;
  }

  /**
   * Enlarges the file for the groups that `changes` add. Call it before the journal has them,
   * because each later start must save them too.
   *
   * @throws {NoRoom} if the disk is full
   */
  makeRoomFor(changes: readonly Change[]): void {
    let added = 0;
    for (const change of changes)
      if (change.kind === 'hard-state' && !this.#pageOf.has(change.group)) added++;
    if (added === 0) return;
    try {
      this.#growTo(Math.ceil((this.#pageOf.size + added) / BLOCK_GROUPS_MIN));
      this.#isStarved = false;
    } catch (error) {
      this.#isStarved = hasCode(error, 'disk-full');
      throw this.#isStarved ? new NoRoom(error) : error;
    }
  }

  /** Sets what the next `save` says about a group. Null removes it. At first there are none. */
  set(group: GroupId, hardState: HardState | null): void {
    const page = this.#pageOf.get(group) ?? this.#pageWithRoom();
    page.bodies = null;
    if (hardState === null) {
      page.states.delete(group);
      this.#pageOf.delete(group);
    } else {
      page.states.set(group, hardState);
      this.#pageOf.set(group, page);
    }
    if (page.states.size === 0) this.#pages.delete(page);
  }

  /**
   * Writes `fields` to the older of the meta file's two slots. The caller must sync the file before
   * calling `save` again.
   */
  save(fields: Omit<Head, 'version'>): void {
    this.#write({ ...fields, version: this.#head.version + 1 });
  }

  /** Whether the file at `path` has the last two slots that were written. */
  isIntactAt(disk: Disk, path: string): boolean {
    const bytes = readWhatIsLeft(disk, path);
    return [this.#head.version, this.#head.version - 1].every((version) => {
      const slot = decodeSlot(blocksOf(bytes, version % 2));
      return slot.kind === 'valid' && slot.meta.version === version;
    });
  }

  /** Durably replaces the file by a new one. No sync may be in progress. */
  rewrite(disk: Disk, path: string): void {
    const temporary = `${path}.tmp`;
    if (disk.exists(temporary)) disk.remove(temporary);
    const file = disk.open(temporary, 'create');
    this.#file.close();
    this.#file = this.#held?.protect(file) ?? file;
    // Each call fills one of the slots.
    this.save(this.#head);
    this.save(this.#head);
    this.sync();
    disk.rename(temporary, path);
    disk.syncDirectory(parentOf(path));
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

  #pageWithRoom(): Page {
    const found = this.#pages.values().find(({ states }) => states.size < BLOCK_GROUPS_MIN);
    const page = found ?? { states: new Map(), bodies: null };
    this.#pages.add(page);
    return page;
  }

  #write(head: Head): void {
    const room = roomBeside(head);
    // The head grows when the node gets its cluster.
    if (room !== this.#room) for (const page of this.#pages) page.bodies = null;
    this.#room = room;
    const bodies = [...this.#pages].flatMap((page) => {
      const groups = page.states.entries().map(([group, hardState]) => ({ group, hardState }));
      return (page.bodies ??= bodiesOf([...groups], room));
    });
    const blocks = blocksWith(head, bodies.length === 0 ? bodiesOf([], 0) : bodies);
    this.#growTo(blocks.length);
    this.#head = head;
    writeBlocks(this.#file, head.version, blocks);
  }

  /** Gives each slot `blocks`. A block holds any terms, so an election needs no further space. */
  #growTo(blocks: number): void {
    const size = this.#file.size();
    const missing = 2 * blocks * META_BLOCK_BYTES - size;
    if (missing > 0) this.#file.write(new Uint8Array(missing), size);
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

/** Encodes `meta` as the blocks of a slot. */
export function encodeSlot(meta: Omit<Meta, 'complete'>): Uint8Array[] {
  return blocksWith(meta, bodiesOf(meta.groups, roomBeside(meta)));
}

/** The checksum of each block seeds that of the next, so different writes never form a slot. */
function blocksWith(head: Head, bodies: readonly Uint8Array[]): Uint8Array[] {
  const start = encodeHead(head);
  const all = new Uint8Array(bodies.length * META_BLOCK_BYTES);
  let crc = 0;
  return bodies.map((body, at) => {
    const block = all.subarray(at * META_BLOCK_BYTES, (at + 1) * META_BLOCK_BYTES);
    block.set(start);
    block[start.length] = at + 1 < bodies.length ? REST.nextBlock : REST.none;
    block.set(body, start.length + 1);
    crc = checksum(block.subarray(0, CRC_AT), crc);
    new DataView(all.buffer).setUint32(block.byteOffset + CRC_AT, crc, true);
    return block;
  });
}

function encodeHead({ version, segment, durableSeq, identity }: Head): Uint8Array {
  const out = new ByteWriter(256).raw(MAGIC).u32(META_VERSION);
  out.u53(version).u53(segment).u53(durableSeq);
  out.text(identity.node).text(identity.incarnation);
  return out.text(identity.cluster ?? '').view();
}

/** The bytes for the groups of a block, beside the flag and the two counts. */
function roomBeside(head: Head): number {
  return CRC_AT - encodeHead(head).length - 5;
}

/** Encodes groups for as many blocks as they need, and at least one. */
function bodiesOf(groups: readonly MetaGroup[], available: number): Uint8Array[] {
  const bodies: Uint8Array[] = [];
  let next = 0;
  do {
    const out = new ByteWriter(META_BLOCK_BYTES);
    next = writeGroups(out, groups.slice(next), available) + next;
    bodies.push(out.copy());
  } while (next < groups.length);
  return bodies;
}

/** Writes the first groups, as many as fit. Returns their number. */
function writeGroups(out: ByteWriter, groups: readonly MetaGroup[], available: number): number {
  // To save space, each node id is stored once, in `names`. A group's vote is an index into it.
  const names: string[] = [];
  const nameBytes = new ByteWriter(META_BLOCK_BYTES);
  const list = new ByteWriter(META_BLOCK_BYTES);
  let next = 0;
  for (let one = groups[next]; one !== undefined; one = groups[++next]) {
    const { term, vote } = one.hardState;
    const isNew = vote !== null && !names.includes(vote);
    // A UTF-16 code unit takes at most three bytes, and the length two.
    const needed = GROUP_BYTES_MAX + (isNew ? 2 + 3 * vote.length : 0);
    if (next > 0 && list.length + nameBytes.length + needed > available) break;
    if (isNew) {
      names.push(vote);
      nameBytes.text(vote);
    }
    list
      .varint(one.group)
      .varint(term)
      .varint(vote === null ? 0 : names.indexOf(vote) + 1);
  }
  out.varint(names.length).raw(nameBytes.view()).varint(next).raw(list.view());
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

import { checksum } from '../../base/disk/crc.ts';
import type { Disk, DiskFile, SyncDone } from '../../base/disk/disk.ts';
import { parentOf } from '../../base/disk/replace-file.ts';
/**
 * The `meta` file holds state that must survive damage to the end of the journal, such as each Raft
 * group's term and vote. The file has two 4 KiB slots that are written alternately, so one is
 * always intact. The newest valid slot is used.
 *
 * A new term or vote is first written to the journal, and then written and synced here. Only then
 * does the node respond in that term. A damaged journal therefore cannot make the node forget the
 * term. A slot has room for a limited number of groups, and any further groups lack this protection
 * (see docs/limits.md).
 */
import { ByteReader, ByteWriter, equalBytes } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { HardState } from '../raft/entry.ts';
import { RESTORE_OR_REJOIN } from './report.ts';
import { checkIdentity, type Identity } from './segment.ts';

/** Size of each of the two slots in the meta file. */
export const META_SLOT_BYTES = 4096;
/** Format version of a meta slot. */
export const META_VERSION = 1;

const MAGIC = Uint8Array.from([0x71, 0x75, 0x6f, 0x72, 0x6c, 0x6d, 0x65, 0x74]); // quorlmet
const CRC_AT = META_SLOT_BYTES - 4;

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
  /** False if not all groups fit in the slot; `groups` then holds only the first ones. */
  readonly complete: boolean;
}

/** A decoded slot, or the reason why it cannot be used. */
export type Slot =
  | { readonly kind: 'valid'; readonly meta: Meta }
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
    // Allocate both slots by filling them with zeros.
    file.write(new Uint8Array(META_SLOT_BYTES), META_SLOT_BYTES);
    file.write(new Uint8Array(META_SLOT_BYTES), 0);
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
    const slots = [0, 1].map((at) =>
      decodeSlot(bytes.subarray(at * META_SLOT_BYTES, (at + 1) * META_SLOT_BYTES)),
    );
    const newer = slots.find((slot) => slot.kind === 'newer');
    if (newer?.kind === 'newer') {
      throw new QuorliteError(
        'wrong-version',
        `Cannot read ${path}: it has format ${newer.format}, ` +
          `but this release supports only format ${META_VERSION}`,
      );
    }
    let meta: Meta | null = null;
    for (const slot of slots) {
      if (slot.kind === 'valid' && slot.meta.version > (meta?.version ?? 0)) meta = slot.meta;
    }
    if (meta === null) {
      throw new QuorliteError(
        'corrupt',
        `Cannot read ${path}: both metadata copies are damaged, so the Raft terms and votes are ` +
          'unknown. ' +
          RESTORE_OR_REJOIN,
      );
    }
    checkIdentity(path, meta.identity, identity);
    const damaged = slots.filter((slot) => slot.kind === 'damaged').length;
    disk.syncDirectory(parentOf(path));
    const file = disk.open(path, 'existing');
    try {
      const at = slotOffset(meta.version);
      file.write(bytes.subarray(at, at + META_SLOT_BYTES), at);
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
    const { bytes, groups } = encodeSlot(meta);
    const complete = groups === meta.groups.length;
    this.#meta = { ...meta, groups: meta.groups.slice(0, groups), complete };
    this.#file.write(bytes, slotOffset(meta.version));
  }
}

function slotOffset(version: number): number {
  return (version % 2) * META_SLOT_BYTES;
}

/** Encodes `meta` as a fixed-size slot of the meta file. Groups that do not fit are left out. */
export function encodeSlot(meta: Meta): { readonly bytes: Uint8Array; readonly groups: number } {
  // To save space, each node id is stored once, in `names`. A group's vote is an index into it.
  const names: string[] = [];
  const list = new ByteWriter(META_SLOT_BYTES);
  const nameBytes = new ByteWriter(META_SLOT_BYTES);
  const head = new ByteWriter(META_SLOT_BYTES);
  head.raw(MAGIC).u32(META_VERSION).u53(meta.version).u53(meta.segment).u53(meta.durableSeq);
  head
    .text(meta.identity.node)
    .text(meta.identity.incarnation)
    .text(meta.identity.cluster ?? '');
  // Leave room for the `complete` flag, the number of names, the number of groups and the checksum.
  const available = CRC_AT - head.length - 17;
  let groups = 0;
  for (const { group, hardState } of meta.groups) {
    const { term, vote } = hardState;
    const mark = [list.length, nameBytes.length, names.length] as const;
    if (vote !== null && !names.includes(vote)) {
      names.push(vote);
      nameBytes.text(vote);
    }
    list
      .varint(group)
      .varint(term)
      .varint(vote === null ? 0 : names.indexOf(vote) + 1);
    if (list.length + nameBytes.length > available) {
      return assemble(head, {
        list: list.view().subarray(0, mark[0]),
        names: names.slice(0, mark[2]),
        groups,
        complete: false,
      });
    }
    groups++;
  }
  return assemble(head, { list: list.view(), names, groups, complete: true });
}

function assemble(
  head: ByteWriter,
  parts: {
    readonly list: Uint8Array;
    readonly names: readonly string[];
    readonly groups: number;
    readonly complete: boolean;
  },
): { readonly bytes: Uint8Array; readonly groups: number } {
  head.u8(parts.complete ? 1 : 0).varint(parts.names.length);
  for (const name of parts.names) head.text(name);
  head.varint(parts.groups).raw(parts.list);
  const bytes = new Uint8Array(META_SLOT_BYTES);
  bytes.set(head.view());
  new DataView(bytes.buffer).setUint32(CRC_AT, checksum(bytes.subarray(0, CRC_AT)), true);
  return { bytes, groups: parts.groups };
}

/** Decodes one slot of the meta file, or reports that it is empty, damaged or too new. */
export function decodeSlot(bytes: Uint8Array): Slot {
  if (bytes.length === META_SLOT_BYTES && bytes.every((byte) => byte === 0)) {
    return { kind: 'empty' };
  }
  if (bytes.length !== META_SLOT_BYTES) return { kind: 'damaged' };
  const view = new DataView(bytes.buffer, bytes.byteOffset, META_SLOT_BYTES);
  if (checksum(bytes.subarray(0, CRC_AT)) !== view.getUint32(CRC_AT, true)) {
    return { kind: 'damaged' };
  }
  const reader = new ByteReader(bytes);
  if (!equalBytes(reader.raw(MAGIC.length), MAGIC)) return { kind: 'damaged' };
  const format = reader.u32();
  if (format !== META_VERSION) return { kind: 'newer', format };
  const version = reader.u53();
  const segment = reader.u53();
  const durableSeq = reader.u53();
  const node = reader.text();
  const incarnation = reader.text();
  const cluster = reader.text();
  const identity: Identity = { node, incarnation, cluster: cluster === '' ? null : cluster };
  const complete = reader.u8() === 1;
  const groups = readGroups(reader);
  if (reader.failed) return { kind: 'damaged' };
  return {
    kind: 'valid',
    meta: { version, identity, segment, durableSeq, groups, complete },
  };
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

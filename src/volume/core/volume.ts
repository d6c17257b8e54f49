/**
 * The core of a volume. A file call goes in; an answer, and messages for the store, come out.
 *
 * - Any beginning of the messages gives the volume as it was after some call. A SQLite file then
 *   has what SQLite would recover from it.
 * - These calls wait until a majority has all messages so far: the one that completes a SQLite
 *   commit, `sync`, `flush` of a written file, and changes of names, sizes and attributes.
 *
 * The caller is the kernel, which has checked permissions and the types of the inodes. It runs one
 * call at a time, each through `run`.
 */

import { accessAfter, modeWithoutSetIds, setAccess, type XattrChange } from './access-changes.ts';
import { withMode } from './acl.ts';
import { Contents, hasBlocks } from './contents.ts';
import type { VolumeContext } from './context.ts';
import { HostNameCheck } from './host-names.ts';
import { type Errno, FileError, type Inode, MODE, type Slot } from './inode.ts';
import { Names, type RenameMode } from './names.ts';
import { Outbox } from './outbox.ts';
import type { ByteRange, VolumePorts } from './ports.ts';
import type { Attributes, InodeNumber, Steps, VolumeStart } from './protocol.ts';
import { FileReadAhead } from './read-ahead.ts';
import { SqliteFiles } from './sqlite-files.ts';
import { NAME_BYTES_MAX, type NewInode, Tree } from './tree.ts';
import type { Xattrs } from './xattrs.ts';

/** A name in a directory that the caller knows. */
export interface EntryName {
  readonly parent: InodeNumber;
  readonly name: string;
}

/** The end of a call. With `mustWait`, it returns only when all messages so far are durable. */
export type CallOutcome<T> =
  | { readonly kind: 'done'; readonly value: T; readonly mustWait: boolean }
  | { readonly kind: 'refused'; readonly errno: Errno };

/** The attributes that a call sets. */
export type AttributeChange = Partial<
  Pick<Attributes, 'mode' | 'uid' | 'gid' | 'size' | 'atimeNs' | 'mtimeNs'>
>;

/** Bytes for a file. `isMapped` says that they were stored into a shared mapping. */
export interface FileWrite {
  readonly position: number;
  readonly data: Uint8Array;
  readonly isMapped: boolean;
}

/** What `statfs` tells. */
export interface VolumeSpace {
  readonly usedBytes: number;
  readonly freeBytes: number;
  readonly usedInodes: number;
  readonly freeInodes: number;
}

/** One volume, for one term. The caller must `forget` each inode that it is given by a name. */
export class Volume {
  readonly #context: VolumeContext;
  readonly #contents: Contents;
  readonly #ahead: FileReadAhead;
  readonly #tree: Tree;
  readonly #sqlite: SqliteFiles;
  readonly #names: Names;

  constructor(start: VolumeStart, ports: VolumePorts) {
    let tokens = 0;
    this.#context = {
      ...ports,
      outbox: new Outbox(),
      hostNames: new HostNameCheck(start.hostNames),
      limits: start.limits,
      usage: { ...start.usage },
      newToken: () => `${start.tokenPrefix}${tokens++}`,
    };
    this.#contents = new Contents(this.#context);
    this.#ahead = new FileReadAhead(this.#contents);
    this.#tree = new Tree(this.#context, this.#contents, start);
    this.#sqlite = new SqliteFiles(this.#context, this.#contents, this.#tree);
    this.#names = new Names(this.#context, this.#tree, this.#sqlite);
  }

  /** Runs one call, and sends its changes. After any other error, the term must end. */
  *run<T>(call: Steps<T>): Steps<CallOutcome<T>> {
    const { outbox } = this.#context;
    outbox.mustWait = false;
    let outcome: CallOutcome<T>;
    try {
      outcome = { kind: 'done', value: yield* call, mustWait: outbox.mustWait };
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      outcome = { kind: 'refused', errno: error.errno };
    }
    yield* outbox.flush();
    return outcome;
  }

  *lookup(name: EntryName): Steps<Attributes | null> {
    const inode = yield* this.#tree.find(this.#slot(name));
    return inode && remember(inode);
  }

  forget(ino: InodeNumber, lookups: number): void {
    const inode = this.#tree.get(ino);
    inode.lookups -= lookups;
    this.#tree.collect(inode);
  }

  attributes(ino: InodeNumber): Attributes {
    return this.#tree.get(ino);
  }

  /** Returns the entries of a directory, with "." and "..". */
  *list(ino: InodeNumber): Steps<(readonly [string, Pick<Attributes, 'ino' | 'mode'>])[]> {
    const directory = this.#tree.get(ino);
    const parent = directory.slot?.parent ?? directory;
    return [['.', directory], ['..', parent], ...(yield* this.#tree.entries(directory))];
  }

  *setAttributes(ino: InodeNumber, { size, mode, ...others }: AttributeChange): Steps<Attributes> {
    const inode = this.#tree.get(ino);
    if (size !== undefined) {
      this.#contents.checkRoom(inode, size);
      this.#ahead.forget(inode);
      yield* this.#sqlite.resize(inode, size);
      if (mode === undefined && Object.keys(others).length === 0) return inode;
    }
    if (mode !== undefined)
      setAccess(
        this.#context,
        inode,
        withMode(inode, (inode.mode & MODE.type) | (mode & MODE.permissions)),
      );
    Object.assign(inode, others);
    this.#onAttributesSet(inode);
    return inode;
  }

  xattrs(ino: InodeNumber): Xattrs {
    return this.#tree.get(ino).xattrs;
  }

  /** Sets or removes an extended attribute. It waits as a change of the mode does. */
  *setXattr(ino: InodeNumber, change: XattrChange): Steps {
    const inode = this.#tree.get(ino);
    setAccess(this.#context, inode, yield* accessAfter(this.#context, inode, change));
    this.#onAttributesSet(inode);
  }

  /** Clears set-ID bits, as a part of a write, a truncation or a change of the owner. */
  clearSetIds(ino: InodeNumber): void {
    const inode = this.#tree.get(ino);
    const mode = modeWithoutSetIds(inode.mode);
    if (mode === inode.mode) return;
    inode.mode = mode;
    this.#saveAttributes(inode);
  }

  /** Makes an inode of any type. */
  *make(name: EntryName, given: NewInode): Steps<Attributes> {
    const inode = yield* this.#names.create(this.#slot(name), given);
    this.#context.outbox.mustWait ||= inode.home === 'store';
    return remember(inode);
  }

  /** Makes and opens a regular file. Only its `flush` waits. */
  *create(name: EntryName, given: NewInode): Steps<Attributes> {
    const inode = yield* this.#names.create(this.#slot(name), given);
    inode.opens++;
    inode.isWritten = true;
    return remember(inode);
  }

  *link(ino: InodeNumber, to: EntryName): Steps<Attributes> {
    const inode = this.#tree.get(ino);
    yield* this.#names.link(inode, this.#slot(to));
    return remember(inode);
  }

  /** Removes a file's name, or an empty directory. */
  *remove(name: EntryName): Steps {
    yield* this.#names.remove(this.#slot(name));
  }

  *rename(from: EntryName, to: EntryName, mode: RenameMode): Steps {
    yield* this.#names.rename(this.#slot(from), this.#slot(to), mode);
  }

  *open(ino: InodeNumber): Steps {
    const inode = this.#tree.get(ino);
    yield* this.#contents.attach(inode);
    this.#contents.finderOf(inode);
    inode.opens++;
  }

  read(ino: InodeNumber, range: ByteRange): Steps<Uint8Array> {
    return this.#ahead.read(this.#tree.get(ino), range);
  }

  *write(ino: InodeNumber, { position, data, isMapped }: FileWrite): Steps {
    const inode = this.#tree.get(ino);
    this.#contents.checkRoom(inode, position + data.length);
    inode.isWritten = true;
    if (isMapped && inode.home === 'store') yield* this.#context.outbox.notice(inode, 'mapped');
    this.#ahead.forget(inode);
    yield* this.#sqlite.write(inode, position, data);
  }

  /** `fsync` of a file or a directory. */
  sync(ino: InodeNumber): void {
    this.#context.outbox.mustWait ||= this.#tree.get(ino).home === 'store';
  }

  /** Each `close` of a file. */
  flush(ino: InodeNumber): void {
    const inode = this.#tree.get(ino);
    this.#context.outbox.mustWait ||= inode.isWritten && hasBlocks(inode);
  }

  /** The end of an `open` or a `create`. */
  *release(ino: InodeNumber): Steps {
    const inode = this.#tree.get(ino);
    if (--inode.opens > 0) return;
    inode.isWritten = false;
    this.#ahead.forget(inode);
    yield* this.#sqlite.onClosed(inode);
    this.#tree.collect(inode);
  }

  space(): VolumeSpace {
    const { usage, limits, scratch } = this.#context;
    return {
      usedBytes: usage.bytes,
      freeBytes: Math.max(0, Math.min(limits.bytes - usage.bytes, scratch.freeBytes())),
      usedInodes: usage.inodes,
      freeInodes: Math.max(0, limits.inodes - usage.inodes),
    };
  }

  #onAttributesSet(inode: Inode): void {
    this.#saveAttributes(inode);
    this.#context.outbox.mustWait ||= inode.home === 'store';
  }

  #saveAttributes(inode: Inode): void {
    const { outbox, excluded, nowNs } = this.#context;
    inode.ctimeNs = nowNs();
    if (inode.home === 'excluded' && inode.links > 0) excluded?.update(inode.path, inode);
    outbox.save(inode);
  }

  #slot({ parent, name }: EntryName): Slot {
    if (name.length > NAME_BYTES_MAX) throw new FileError('ENAMETOOLONG');
    return { parent: this.#tree.get(parent), name };
  }
}

function remember(inode: Inode): Attributes {
  inode.lookups++;
  return inode;
}

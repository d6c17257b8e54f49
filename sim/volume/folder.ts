/**
 * A folder on an ordinary disk, as an immutable value. It knows nothing of SQLite or of volumes.
 */

import { must, unreachable } from '../../src/base/pure/assert.ts';
import { MODE } from '../../src/volume/core/inode.ts';
import { afterChmod, afterCreation, afterSetting, type ModelXattrs } from './xattrs.ts';

const CHUNK_BYTES = 4096;

/** A missing chunk has zeros. Each write copies the list, which is far cheaper than for a map. */
type Chunks = readonly (Uint8Array | undefined)[];

/** The bytes of a file. Versions share their unchanged chunks. */
export class Content {
  readonly size: number;
  readonly #chunks: Chunks;

  constructor(size = 0, chunks: Chunks = []) {
    this.size = size;
    this.#chunks = chunks;
  }

  /** Returns fewer bytes at the end of the file. */
  read(position = 0, length: number = this.size): Uint8Array {
    return this.readPadded(position, Math.max(0, Math.min(length, this.size - position)));
  }

  /** Returns zeros after the end of the file. */
  readPadded(position: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES - ((position + at) % CHUNK_BYTES)) {
      const start = (position + at) % CHUNK_BYTES;
      const chunk = this.#chunks[Math.floor((position + at) / CHUNK_BYTES)];
      if (chunk !== undefined) bytes.set(chunk.subarray(start, start + bytes.length - at), at);
    }
    return bytes;
  }

  written(position: number, data: Uint8Array): Content {
    const chunks = this.#chunks.slice();
    for (let at = 0; at < data.length; at += CHUNK_BYTES - ((position + at) % CHUNK_BYTES)) {
      const start = (position + at) % CHUNK_BYTES;
      const index = Math.floor((position + at) / CHUNK_BYTES);
      const chunk = chunks[index]?.slice() ?? new Uint8Array(CHUNK_BYTES);
      chunk.set(data.subarray(at, at + CHUNK_BYTES - start), start);
      chunks[index] = chunk;
    }
    return new Content(Math.max(this.size, position + data.length), chunks);
  }

  resized(size: number): Content {
    const zeroed = this.written(size, new Uint8Array(CHUNK_BYTES));
    return new Content(size, zeroed.#chunks.slice(0, Math.ceil(size / CHUNK_BYTES)));
  }
}

/** A file, a directory or a symbolic link. */
export interface ModelInode {
  readonly mode: number;
  readonly uid: number;
  readonly target: string | null;
  readonly content: Content;
  readonly xattrs: ModelXattrs;
}

/** A call of a program. It is valid: it would succeed on a disk. */
export type FileCall =
  /** Sets attributes to the values that they have. */
  | { readonly kind: 'confirm'; readonly path: string }
  /** Creates the file if it is missing. */
  | {
      readonly kind: 'open';
      readonly path: string;
      readonly handle: number;
      readonly truncates: boolean;
    }
  /** `close copy` closes one of several descriptors, as after `dup2` or `fork`. */
  | { readonly kind: 'close' | 'close copy' | 'sync'; readonly handle: number }
  | {
      readonly kind: 'read';
      readonly handle: number;
      readonly position: number;
      readonly length: number;
    }
  | {
      readonly kind: 'write';
      readonly handle: number;
      readonly position: number;
      readonly data: Uint8Array;
    }
  | { readonly kind: 'resize'; readonly handle: number; readonly size: number }
  | { readonly kind: 'make'; readonly path: string; readonly target: string | null }
  | { readonly kind: 'remove'; readonly path: string }
  | {
      readonly kind: 'own';
      readonly path: string;
      readonly permissions: number;
      readonly uid: number;
    }
  /** Sets an extended attribute, or with null removes it. */
  | {
      readonly kind: 'xattr';
      readonly path: string;
      readonly name: string;
      readonly value: string | null;
    }
  | { readonly kind: 'link' | 'rename' | 'exchange'; readonly path: string; readonly to: string };

/** The names of a folder, and its open files, each with the index of its inode. */
export interface Folder {
  readonly names: ReadonlyMap<string, number>;
  readonly handles: ReadonlyMap<number, number>;
  readonly inodes: readonly ModelInode[];
}

/** A folder without files. */
export const EMPTY_FOLDER: Folder = { names: new Map(), handles: new Map(), inodes: [] };

/** Returns the inode that a call makes. Without a target, `make` makes a directory. */
export function madeBy(call: Extract<FileCall, { kind: 'open' | 'make' }>): ModelInode {
  const target = call.kind === 'make' ? call.target : null;
  const type = call.kind === 'open' ? MODE.file : target === null ? MODE.directory : MODE.symlink;
  return { mode: type | 0o755, uid: 0, target, content: new Content(), xattrs: {} };
}

/** Returns the inode of a path or of an open file. */
export function inodeAt(folder: Folder, key: string | number): ModelInode {
  return folder.inodes[indexOf(folder, key)] as ModelInode;
}

/** Returns the folder after a call. */
export function after(folder: Folder, call: FileCall): Folder {
  switch (call.kind) {
    case 'open': {
      const next = folder.names.has(call.path) ? folder : withNew(folder, call.path, madeBy(call));
      const handles = new Map(next.handles).set(call.handle, indexOf(next, call.path));
      if (!call.truncates) return { ...next, handles };
      return changed({ ...next, handles }, call.handle, () => ({ content: new Content() }));
    }
    case 'close':
      return { ...folder, handles: without(folder.handles, call.handle) };
    case 'close copy':
    case 'sync':
    case 'read':
      return folder;
    case 'write':
      return changed(folder, call.handle, ({ content }) => ({
        content: content.written(call.position, call.data),
      }));
    case 'resize':
      return changed(folder, call.handle, ({ content }) => ({
        content: content.resized(call.size),
      }));
    case 'make':
      return withNew(folder, call.path, madeBy(call));
    case 'remove':
      return { ...folder, names: without(folder.names, call.path) };
    case 'confirm':
      return folder;
    case 'own':
      return changed(folder, call.path, (inode) => ({
        ...afterChmod(inode, call.permissions),
        uid: call.uid,
      }));
    case 'xattr':
      return changed(folder, call.path, (inode) => afterSetting(inode, call));
    case 'link':
      return { ...folder, names: new Map(folder.names).set(call.to, indexOf(folder, call.path)) };
    case 'rename':
    case 'exchange':
      return moved(folder, call);
    default:
      return unreachable(call);
  }
}

/** Whether `path` is `top`, or below it. */
export function isUnder(path: string, top: string): boolean {
  return `${path}/`.startsWith(`${top}/`);
}

function moved(folder: Folder, { kind, path, to }: Extract<FileCall, { to: string }>): Folder {
  const names = new Map<string, number>();
  for (const [name, index] of folder.names) {
    if (isUnder(name, path)) names.set(to + name.slice(path.length), index);
    else if (!isUnder(name, to)) names.set(name, index);
    else if (kind === 'exchange') names.set(path + name.slice(to.length), index);
  }
  return { ...folder, names };
}

function indexOf({ names, handles }: Folder, key: string | number): number {
  return must(
    typeof key === 'string' ? names.get(key) : handles.get(key),
    () => `The model lacks ${key}`,
  );
}

function withNew(folder: Folder, path: string, inode: ModelInode): Folder {
  const names = new Map(folder.names).set(path, folder.inodes.length);
  const directory = path.includes('/')
    ? inodeAt(folder, path.slice(0, path.lastIndexOf('/'))).xattrs
    : {};
  return {
    ...folder,
    names,
    inodes: [...folder.inodes, { ...inode, ...afterCreation(inode, directory) }],
  };
}

function changed(
  folder: Folder,
  key: string | number,
  change: (inode: ModelInode) => Partial<ModelInode>,
): Folder {
  const inode = inodeAt(folder, key);
  return {
    ...folder,
    inodes: folder.inodes.with(indexOf(folder, key), { ...inode, ...change(inode) }),
  };
}

function without<K>(map: ReadonlyMap<K, number>, key: K): Map<K, number> {
  return new Map([...map].filter(([other]) => other !== key));
}

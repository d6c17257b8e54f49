/**
 * SQLite's calls are synchronous, and a volume's are not. So programs run on the model, and their
 * calls are recorded, with the folder after each, to be made on a volume afterwards.
 */

import { must } from '../../src/base/pure/assert.ts';
import type { Connection } from '../../src/sqlite/wasm/connection.ts';
import { type FileSystem, type Heap, OPEN, type VirtualFile } from '../../src/sqlite/wasm/files.ts';
import { MemoryFiles } from '../../src/sqlite/wasm/memory-files.ts';
import { loadModule } from '../../src/sqlite/wasm/module.ts';
import { Sqlite } from '../../src/sqlite/wasm/sqlite.ts';
import type { Draw } from '../common/random.ts';
import { after, type FileCall, type Folder, inodeAt } from './folder.ts';

/** A call, and the folder after it. */
export interface RecordedCall {
  readonly call: FileCall;
  readonly folder: Folder;
  /** Whether the manual promises that a majority has that folder when the call returns. */
  isPromise: boolean;
  /** Whether it promises that with `fsync` too, although the call may be no sync. */
  isSynced: boolean;
}

/** The calls of programs on one folder. */
export class Recording {
  folder: Folder;
  calls: RecordedCall[] = [];
  readonly #draw: Draw | null;
  #lastHandle = 0;

  /** With `draw`, writes are split as the kernel splits them, and SQLite gets random numbers. */
  constructor(folder: Folder, draw: Draw | null) {
    this.folder = folder;
    this.#draw = draw;
  }

  add(call: FileCall): void {
    this.folder = after(this.folder, call);
    this.calls.push({ call, folder: this.folder, isPromise: false, isSynced: false });
  }

  /** Notes that the program relies on all it has done, if its volume is at least so durable. */
  promise(durability: 'strict' | 'fsync' = 'strict'): void {
    const last = must(this.calls.at(-1), () => 'No call was made');
    last.isPromise = true;
    last.isSynced ||= durability === 'fsync';
  }

  open(path: string, truncates = false): number {
    const handle = ++this.#lastHandle;
    this.add({ kind: 'open', path, handle, truncates });
    return handle;
  }

  write(handle: number, position: number, data: Uint8Array): void {
    const head = -position & 4095;
    if (head > 0 && head < data.length && this.#draw?.percent(50) === true) {
      this.add({ kind: 'write', handle, position, data: data.subarray(0, head) });
      this.add({ kind: 'write', handle, position: position + head, data: data.subarray(head) });
    } else this.add({ kind: 'write', handle, position, data });
  }

  /** Runs real SQLite on this folder. Connections may be used only inside such calls. */
  withSqlite<T>(use: (open: (path: string) => Connection) => T): T {
    const shared = sqlite ?? makeSqlite();
    sqlite = shared;
    running = { recording: this, draw: this.#draw };
    shared.reseed();
    return use((path) => shared.open(path, { readOnly: false, defensive: false }));
  }
}

let sqlite: Sqlite | undefined;
let running: { readonly recording: Recording; readonly draw: Draw | null };

function makeSqlite(): Sqlite {
  const files: FileSystem = {
    open: (name, heap, flags) => {
      if (name === null) return new MemoryFiles().open(null, heap);
      const mayOpen = (flags & OPEN.create) !== 0 || running.recording.folder.names.has(name);
      return mayOpen ? fileOf(running.recording, name, heap) : null;
    },
    // As on Unix, an empty journal counts as none.
    exists: (name) => {
      const { folder } = running.recording;
      return folder.names.has(name) && inodeAt(folder, name).content.size > 0;
    },
    remove: (path) => {
      if (running.recording.folder.names.has(path)) running.recording.add({ kind: 'remove', path });
    },
  };
  const random = (into: Uint8Array): void => {
    for (let at = 0; at < into.length; at++) into[at] = running.draw?.below(256) ?? 0;
  };
  return new Sqlite({ module: loadModule(), heapBytesMax: 2 ** 28, files, clock: () => 0, random });
}

function fileOf(recording: Recording, path: string, heap: Heap): VirtualFile {
  const handle = recording.open(path);
  return {
    read: (to, length, position) => {
      const bytes = inodeAt(recording.folder, handle).content.read(position, length);
      recording.add({ kind: 'read', handle, position, length });
      heap.bytes.set(bytes, to);
      return bytes.length;
    },
    write: (from, length, position) =>
      recording.write(handle, position, heap.bytes.slice(from, from + length)),
    truncate: (size) => recording.add({ kind: 'resize', handle, size }),
    size: () => inodeAt(recording.folder, handle).content.size,
    sync: () => recording.add({ kind: 'sync', handle }),
    close: () => recording.add({ kind: 'close', handle }),
    lock: () => true,
    unlock: () => {},
    committed: () => {},
    pragma: () => null,
  };
}

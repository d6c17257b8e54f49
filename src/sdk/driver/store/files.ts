import { tmpdir } from 'node:os';
import path from 'node:path';

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { FileAccess } from '../../../cluster/application/files.ts';
import { TemporaryFile } from '../../../database/state/temporary-file.ts';
import { type FileSystem, type Heap, OPEN, type VirtualFile } from '../../../sqlite/wasm/files.ts';
import { Channel } from './channel.ts';
import { findLink, isLocal } from './link.ts';
import { LocalFile } from './local-file.ts';
import { RemotePages } from './remote-pages.ts';
import { type FileOwner, ReplicatedFile } from './replicated-file.ts';

/** A connection that is opening a database. */
export interface Opener extends FileOwner {
  /** Whether the database is a copy that is written to an ordinary file. */
  readonly isCopying: boolean;
  onOpen(file: ReplicatedFile): void;
}

/** The files of this thread's SQLite. Journals are temporary, because the log has every commit. */
export class DriverFiles implements FileSystem {
  readonly exists = null;
  /** Must be set while SQLite may open a database. */
  opener: Opener | null = null;
  #channel: Channel | null = null;

  open(name: string | null, heap: Heap, flags: number): VirtualFile | null {
    if (name === null || (flags & OPEN.database) === 0) return new TemporaryFile(heap, tmpdir());
    const { opener } = this;
    if (opener === null) return null;
    try {
      if (opener.isCopying) return new LocalFile(heap, name, flags);
      const pages = this.#connect(path.resolve(name), accessOf(flags));
      const file = new ReplicatedFile(heap, pages, opener);
      opener.onOpen(file);
      return file;
    } catch (error) {
      opener.refusal = QuorliteError.from(error, 'disk');
      return null;
    }
  }

  remove(): void {}

  #connect(file: string, access: FileAccess): RemotePages {
    const link = findLink();
    if (isLocal(link, file))
      throw new QuorliteError('configuration', `only the original module can use ${file}`);
    this.#channel ??= new Channel(link);
    return new RemotePages(this.#channel, file, access);
  }
}

function accessOf(flags: number): FileAccess {
  if ((flags & OPEN.readOnly) !== 0) return 'read';
  return (flags & OPEN.create) === 0 ? 'write' : 'create';
}

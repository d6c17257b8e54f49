import { tmpdir } from 'node:os';
import path from 'node:path';

import type { FileAccess } from '../../../application/supervisor/files.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import { readPlaceholder } from '../../../cluster/databases/placeholder.ts';
import { TemporaryFile } from '../../../database/state/temporary-file.ts';
import { type FileSystem, type Heap, OPEN, type VirtualFile } from '../../../sqlite/wasm/files.ts';
import { BackupFile } from './backup-file.ts';
import { Channel, type NodeCalls } from './channel.ts';
import { findLink, isLocal } from './link.ts';
import { LocalFile } from './local-file.ts';
import { RemotePages } from './remote-pages.ts';
import { type FileOwner, ReplicatedFile } from './replicated-file.ts';

/** Why a file is opened: as a database, or as the target of VACUUM INTO or of a backup. */
export type Purpose = 'database' | 'copy' | 'backup';

/** A connection that is opening a database. */
export interface Opener extends FileOwner {
  readonly purpose: Purpose;
  onOpen(file: ReplicatedFile): void;
}

/** The files of this thread's SQLite. Journals are temporary, because the log has every commit. */
export class DriverFiles implements FileSystem {
  readonly needsLocks = true;
  /** Must be set while SQLite may open a database. */
  opener: Opener | null = null;
  /** The way to the node. It is opened with the first database. */
  channel: NodeCalls | null = null;
  /** The name of the latest super-journal, which SQLite makes for a commit of several files. */
  #superJournal: string | null = null;

  /**
   * SQLite takes a missing super-journal for a finished commit, and would not roll a refused one
   * back. That rollback follows at once, so only the latest name counts.
   */
  readonly exists = (name: string): boolean => name === this.#superJournal;

  open(name: string | null, heap: Heap, flags: number): VirtualFile | null {
    if ((flags & OPEN.superJournal) !== 0 && (flags & OPEN.create) !== 0) this.#superJournal = name;
    if (name === null || (flags & OPEN.database) === 0) return new TemporaryFile(heap, tmpdir());
    const { opener } = this;
    if (opener === null) return null;
    try {
      if (opener.purpose === 'backup' && readPlaceholder(name) === null)
        return new BackupFile(heap, name);
      if (opener.purpose === 'copy') return new LocalFile(heap, name, flags);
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
    this.channel ??= new Channel(link);
    return new RemotePages(this.channel, file, access);
  }
}

function accessOf(flags: number): FileAccess {
  if ((flags & OPEN.readOnly) !== 0) return 'read';
  return (flags & OPEN.create) === 0 ? 'write' : 'create';
}

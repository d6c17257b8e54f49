import path from 'node:path';

import type { Scope } from '../../base/system/scope.ts';
import type { Notice } from '../core/protocol.ts';
import type { UnprotectedFiles } from '../service/unprotected.ts';
import { bytesOfName } from '../tables/metadata-schema.ts';

const MISSING = {
  reason: 'the cluster lacks its database, so it cannot be opened',
  remedy:
    'Bring that back with quorlite database restore --force, restore the archive to an ' +
    'earlier time, ' +
    'or delete the file',
};

const DAMAGED = {
  reason: 'a part of it is damaged on this node, and no other node has supplied that part',
  remedy:
    'Start any node that is down. Otherwise replace the file from the archive; see: ' +
    'quorlite help file-system.md',
};

const WARNINGS = {
  'host name':
    "A name, a link or a lock in a volume contains this machine's host name, or a container's " +
    'generated one, so the application may not find or accept it after a failover. Give all ' +
    'nodes the same --hostname. On an attached volume, run the application in a container with ' +
    'a fixed host name. You can instead delete a lock at the start of the command',
  'kept as bytes':
    'A SQLite file is replicated as bytes, which is slower, and SQL from outside cannot read it. ' +
    'A database needs plain pages of 4096 bytes, UTF-8, and free space of three times its size',
  unsynced:
    'A SQLite file has neither a journal nor syncs, so its commits return before a majority has ' +
    'them. Set PRAGMA synchronous = NORMAL, or use a journal or a WAL',
  'no checksums':
    "The application's SQLite has written a commit without checksums. It is replicated, but " +
    'SQLite itself loses it if the process crashes before a checkpoint. Use SQLite 3.50.2 or later',
  'refused commit':
    'A commit has failed with an I/O error, because no recovery would find it in its WAL. ' +
    'Restart the application, and check that nothing but SQLite writes to the WAL',
  repaired:
    'A database differed from its file after a checkpoint, and was corrected. This is a bug ' +
    'in quorlite: please report it',
} as const;

/** Tells the operator what a mount has noticed about its files. */
export class VolumeNotices {
  readonly #report: UnprotectedFiles;
  readonly #scope: Scope;
  readonly #missing = new Set<string>();
  /** The first file of this tenure whose name has the machine's host name. */
  #tiedToHost: string | null = null;

  constructor(report: UnprotectedFiles, scope: Scope) {
    this.#report = report;
    this.#scope = scope;
  }

  /** What `status` and `doctor` say about the names in the volumes. */
  get warnings(): readonly string[] {
    if (this.#tiedToHost === null) return [];
    return [`${this.#tiedToHost} has the host name, which a failover changes. Use --hostname`];
  }

  onNotice(folder: string, { path: name, subject }: Notice): void {
    const { logger } = this.#scope;
    const file = path.join(folder, bytesOfName(name).toString());
    if (subject === 'host name') this.#tiedToHost ??= file;
    if (subject === 'missing database' || subject === 'damaged') {
      this.#missing.add(file);
      this.#report.add({ path: file, ...(subject === 'damaged' ? DAMAGED : MISSING) });
    } else logger[subject === 'repaired' ? 'error' : 'warn']?.(WARNINGS[subject], { path: file });
  }

  /** The next tenure finds again which databases are missing. */
  onTenureEnded(): void {
    for (const file of this.#missing) this.#report.remove(file);
    this.#missing.clear();
    this.#tiedToHost = null;
  }
}

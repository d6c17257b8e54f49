import type { ProblemFile } from '../../base/pure/problems/problem.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Scope } from '../../base/system/scope.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import type { DatabaseRecord, Row } from '../../cluster/catalog/records.ts';
import { PATH_OF_INODE } from '../past/lost-files.ts';
import type { VolumeStore } from '../store/store.ts';

/** A path is looked up again after this time, because the file may have been renamed. */
const KNOWN_MS = 300_000;

/** The pause after a lookup that has failed. */
const RETRY_MS = 10_000;

/** What `BusyFileNames` reads. */
export interface BusyFileSources {
  readonly stores: ReadonlyMap<string, VolumeStore>;
  /** Queries the metadata database of a volume. */
  readonly select: (volume: string, query: Change) => Promise<readonly Row[]>;
}

/** The token of a SQLite file, or the inode of an ordinary one. */
type FileId = string | number;

interface Lookup {
  readonly volume: string;
  readonly id: FileId;
  file: ProblemFile | null;
  dueAt: number;
}

/** Names the file that takes the room of the history. */
export class BusyFileNames {
  readonly #scope: Scope;
  readonly #sources: BusyFileSources;
  /** The last lookup in each volume. */
  readonly #lookups = new Map<string, Lookup>();

  constructor(scope: Scope, sources: BusyFileSources) {
    this.#scope = scope;
    this.#sources = sources;
  }

  /**
   * Returns the file behind a database, or null until its path has been read. All ordinary files
   * share the metadata database, and only a node that has mounted them knows the busiest.
   */
  of({ settings }: DatabaseRecord): ProblemFile | null {
    const [volume, token] = settings.volume?.split('/') ?? [];
    if (volume === undefined) return null;
    const id = token ?? this.#sources.stores.get(volume)?.activity.busiestFile.ino ?? null;
    if (id === null) return null;
    const last = this.#lookups.get(volume);
    const lookup = last?.id === id ? last : { volume, id, file: null, dueAt: -Infinity };
    this.#lookups.set(volume, lookup);
    if (this.#scope.clock.now() >= lookup.dueAt) this.#scope.spawn(this.#update(lookup));
    return lookup.file;
  }

  async #update(lookup: Lookup): Promise<void> {
    const { clock } = this.#scope;
    lookup.dueAt = Infinity;
    try {
      lookup.file = await this.#read(lookup);
      lookup.dueAt = clock.now() + KNOWN_MS;
    } catch (error) {
      this.#scope.expect(error, isOperational);
      lookup.dueAt = clock.now() + RETRY_MS;
    }
  }

  async #read({ volume, id }: Lookup): Promise<ProblemFile | null> {
    const { select } = this.#sources;
    const [inode] = await select(volume, [
      `SELECT ino FROM inode WHERE ${typeof id === 'string' ? 'token' : 'ino'} = ?`,
      id,
    ]);
    if (inode === undefined) return null;
    const [row] = await select(volume, [PATH_OF_INODE, Number(inode['ino'])]);
    if (row === undefined) return null;
    return { volume, path: Buffer.from(String(row['path']), 'hex').toString() };
  }
}

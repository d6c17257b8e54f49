import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Logger } from '../../../base/pure/logger.ts';
import { bytesOfName } from '../../../cluster/volume/folder-schema.ts';
import type {
  FolderState,
  LocalFolder,
  SourceEntry,
} from '../../../cluster/volume/local-folder.ts';
import { companionOf } from '../../../volume/core/sqlite-format.ts';
import { pathUnder } from '../../../volume/fuse/disk-files.ts';
import { Progress } from '../../cli/progress.ts';
import { exclusionUnder, keepExcluded } from './exclusions.ts';
import { isMounted } from './mounts.ts';
import { beginNote, finishNote, isReserved, readNote, type VolumeNote } from './note.ts';
import { entriesOf, filesUnder, type FoundFile, readPieces } from './source-files.ts';
import { type GivenVolume, relativeIn } from './volume-options.ts';
import { findWriter } from './writers.ts';

/** The files of a folder at one time. The stamp changes with any of them. */
interface Measured {
  readonly stamp: string;
  readonly bytes: number;
  readonly count: number;
}

/** The folder of a volume on this machine's disk. */
export class DiskFolder implements LocalFolder {
  readonly path: string;
  readonly #volume: GivenVolume;
  readonly #logger: Logger;
  readonly #isExcluded: (found: FoundFile) => boolean;
  #hashed: { readonly stamp: string; readonly fingerprint: string } | null = null;

  constructor(volume: GivenVolume, logger: Logger) {
    this.path = volume.path;
    this.#volume = volume;
    this.#logger = logger;
    this.#isExcluded = exclusionUnder(volume.path, volume.excluded);
  }

  relativeOf(driverPath: string): string | null {
    const relative = relativeIn(this.#volume, path.resolve(driverPath));
    return relative === null ? null : Buffer.from(relative).toString('latin1');
  }

  accessOf(name: string): ReturnType<LocalFolder['accessOf']> {
    const found = fs.statSync(pathUnder(this.path, name), { throwIfNoEntry: false });
    return found?.isFile() === true ? { mode: found.mode, uid: found.uid, gid: found.gid } : null;
  }

  notedId(): string | null {
    return this.#readNote()?.id ?? null;
  }

  async state(ignored: ReadonlySet<string>): Promise<FolderState> {
    const note = this.#readNote();
    if (note !== null) return { kind: 'moved in', id: note.id };
    const { stamp, count } = await this.#measure(ignored);
    if (count === 0) return { kind: 'own', fingerprint: null };
    await this.#checkUnused();
    if (this.#hashed?.stamp !== stamp)
      this.#hashed = { stamp, fingerprint: await this.#hash(ignored) };
    return { kind: 'own', fingerprint: this.#hashed.fingerprint };
  }

  async *walk(ignored: ReadonlySet<string>): AsyncGenerator<SourceEntry> {
    const { bytes, count } = await this.#measure(ignored);
    const progress = new Progress(process.stderr, bytes);
    try {
      for await (const entry of entriesOf(this.#files(ignored))) {
        this.#warnOfLink(entry);
        yield { ...entry, read: () => progress.count(entry.read()) };
      }
      if (count > 0)
        progress.finish(
          `Loaded ${this.path} (${count} ${count === 1 ? 'file' : 'files'}, ${progress.counted})`,
        );
    } finally {
      progress.clear();
    }
  }

  async setAside(id: string): Promise<void> {
    if (readNote(this.path) === null) {
      await keepExcluded(this.#volume);
      await beginNote(this.path, { volume: this.#volume.name, id });
    }
    const aside = await finishNote(this.path);
    const text = 'The files of a folder are in its volume now. The originals are no longer used';
    if (aside !== null) this.#logger.warn?.(text, { path: this.path, originals: aside });
  }

  /** On its own mount, the node would wait for itself. */
  #readNote(): VolumeNote | null {
    if (isMounted(this.path)) throw new Error(`${this.path} is still mounted`);
    return readNote(this.path);
  }

  /** Later writes of such a program would go to the files that are set aside. */
  async #checkUnused(): Promise<void> {
    const writer = await findWriter(this.path);
    if (writer === null) return;
    const reason = `process ${writer.pid} has ${writer.file} open for writing. Stop it first`;
    throw new QuorliteError('configuration', `Cannot move ${this.path} in: ${reason}`);
  }

  #warnOfLink({ path: name, attributes: { target } }: SourceEntry): void {
    if (target === null) return;
    const link = path.join(this.path, bytesOfName(name).toString());
    const leadsTo = path.resolve(path.dirname(link), bytesOfName(target).toString());
    const text = 'A link leads out of its volume. Its target is protected only if it is in another';
    if (relativeIn(this.#volume, leadsTo) === null)
      this.#logger.warn?.(text, { path: link, target: leadsTo });
  }

  async #measure(ignored: ReadonlySet<string>): Promise<Measured> {
    const hash = createHash('sha256');
    let bytes = 0;
    let count = 0;
    for await (const { path: name, attributes, type } of this.#files(ignored)) {
      if (type === 'directory') continue;
      hash.update(`${name}\0${attributes.size} ${attributes.ctimeNs}\0`);
      bytes += attributes.size;
      count++;
    }
    return { stamp: hash.digest('hex'), bytes, count };
  }

  /** Times, owners and empty directories do not count, because a copy of the folder may differ. */
  async #hash(ignored: ReadonlySet<string>): Promise<string> {
    const hash = createHash('sha256');
    for await (const found of this.#files(ignored)) {
      if (found.type === 'directory') continue;
      hash.update(`${found.path}\0${found.attributes.size} ${found.attributes.target}\0`, 'latin1');
      if (found.type === 'file') for await (const piece of readPieces(found)) hash.update(piece);
    }
    return hash.digest('hex');
  }

  #files(ignored: ReadonlySet<string>): AsyncIterable<FoundFile> {
    // The drivers have set aside the original of such a file, on the machines that had one.
    const isIgnored = (name: string): boolean =>
      ignored.has(name) ||
      ignored.has((companionOf(name)?.main ?? name).replace(/\.before-quorlite(?:-\d+)?$/, ''));
    return filesUnder(
      this.path,
      (found) => isReserved(found.path) || isIgnored(found.path) || this.#isExcluded(found),
    );
  }
}

import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';

import type { Logger } from '../../../base/pure/logger.ts';
import type {
  FolderState,
  LocalFolder,
  SourceEntry,
} from '../../../cluster/volume/local-folder.ts';
import type { ExcludedFiles } from '../../../volume/core/ports.ts';
import { companionOf } from '../../../volume/core/sqlite-format.ts';
import { isExcluded } from '../../../volume/core/tree.ts';
import type { MountedVolume } from '../../../volume/fuse/channel.ts';
import { applyAttributes, pathUnder } from '../../../volume/fuse/disk-files.ts';
import { matcherOf } from '../../../volume/fuse/excluded-directory.ts';
import { Progress } from '../../cli/progress.ts';
import { beginNote, finishNote, isReserved, readNote } from './note.ts';
import { entriesOf, filesUnder, type FoundFile, readPieces } from './source-files.ts';
import { type GivenVolume, relativeIn } from './volume-options.ts';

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
  readonly #patterns: Pick<ExcludedFiles, 'matches'>;
  #hashed: { readonly stamp: string; readonly fingerprint: string } | null = null;

  constructor(volume: GivenVolume, logger: Logger) {
    this.path = volume.path;
    this.#volume = volume;
    this.#logger = logger;
    this.#patterns = { matches: matcherOf(volume.excluded) };
  }

  relativeOf(driverPath: string): string | null {
    const relative = relativeIn(this.#volume, path.resolve(driverPath));
    return relative === null ? null : Buffer.from(relative).toString('latin1');
  }

  async state(ignored: ReadonlySet<string>): Promise<FolderState> {
    const note = readNote(this.path);
    if (note !== null) return { kind: 'moved in', id: note.id };
    const { stamp, count } = await this.#measure(ignored);
    if (count === 0) return { kind: 'own', fingerprint: null };
    if (this.#hashed?.stamp !== stamp)
      this.#hashed = { stamp, fingerprint: await this.#hash(ignored) };
    return { kind: 'own', fingerprint: this.#hashed.fingerprint };
  }

  async *walk(ignored: ReadonlySet<string>): AsyncGenerator<SourceEntry> {
    const { bytes, count } = await this.#measure(ignored);
    const progress = new Progress(process.stderr, bytes);
    try {
      for await (const entry of entriesOf(this.#files(ignored)))
        yield { ...entry, read: () => progress.count(entry.read()) };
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
      await this.#keepExcluded(this.#volume);
      await beginNote(this.path, { volume: this.#volume.name, id });
    }
    const aside = await finishNote(this.path);
    const text = 'The files of a folder are in its volume now. The originals are no longer used';
    if (aside !== null) this.#logger.warn?.(text, { path: this.path, originals: aside });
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

  /** Copies the excluded files to where the mount finds them, so that this machine keeps them. */
  async #keepExcluded({ local, excluded }: MountedVolume): Promise<void> {
    await fs.promises.rm(local, { recursive: true, force: true });
    if (excluded.length === 0) return;
    for await (const found of filesUnder(this.path, (one) => isReserved(one.path))) {
      const { file, attributes, type } = found;
      const copy = pathUnder(local, found.path);
      if (!this.#isExcluded(found) || (type === 'other' && attributes.target === null)) continue;
      fs.mkdirSync(type === 'directory' ? copy : pathUnder(local, path.dirname(found.path)), {
        recursive: true,
        mode: 0o700,
      });
      if (type === 'file') await fs.promises.copyFile(file, copy, fs.constants.COPYFILE_FICLONE);
      if (attributes.target !== null)
        fs.symlinkSync(Buffer.from(attributes.target, 'latin1'), copy);
      applyAttributes(
        copy,
        type === 'directory' ? { ...attributes, mode: attributes.mode | 0o700 } : attributes,
      );
    }
  }

  #isExcluded({ path: name, type }: FoundFile): boolean {
    return isExcluded(this.#patterns, name, type === 'directory');
  }
}

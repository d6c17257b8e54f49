import fs from 'node:fs';

import { syncPath } from '../../base/disk/durable.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { type MadeDirectory, makePinnedDirectory } from '../../process/pinned-path.ts';
import { pathUnder } from '../../volume/fuse/disk-files.ts';
import { removeAcls } from '../../volume/fuse/disk-xattrs.ts';
import { UNFINISHED_EXPORT } from '../../volume/mount/note.ts';

/** The target of an export. No other user can enter it meanwhile, or put a link into it. */
export class ExportFolder implements Disposable {
  readonly given: string;
  /** Stays in the folder, even if that is renamed. */
  readonly path: string;
  /** Whether it may still have an ACL, which would open the exported files to further users. */
  mayHaveAcl = true;
  readonly #pinned: MadeDirectory;
  readonly #owner: number;

  /** Use `take`. */
  constructor(given: string) {
    this.given = given;
    this.#pinned = makePinnedDirectory(given);
    this.path = this.#pinned.path;
    this.#owner = fs.statSync(this.path).uid;
  }

  /** Makes a folder, or takes an empty one. @throws {QuorliteError} `configuration` */
  static async take(given: string): Promise<ExportFolder> {
    let folder: ExportFolder | null = null;
    try {
      if (given === '') throw new Error('the name is empty');
      folder = new ExportFolder(given);
      await folder.#prepare();
      return folder;
    } catch (cause) {
      if (folder !== null) folder.#giveTo(folder.#owner);
      folder?.[Symbol.dispose]();
      const reason = folder?.shown(messageOf(cause)) ?? messageOf(cause);
      throw new QuorliteError('configuration', `Cannot export to ${given}: ${reason}`, { cause });
    }
  }

  /** Returns a message with the folder's name as it was given. */
  shown(text: string): string {
    return text.replaceAll(this.path, () => this.given);
  }

  /** Empties the folder, and gives it back to its owner. */
  abandon(): void {
    for (const name of this.#names()) fs.rmSync(pathUnder(this.path, name), { recursive: true });
    this.#giveTo(this.#owner);
  }

  [Symbol.dispose](): void {
    this.#pinned[Symbol.dispose]();
  }

  async #prepare(): Promise<void> {
    this.#checkEmpty();
    this.#giveTo(0);
    fs.chmodSync(this.path, 0o700);
    // Until now, the owner could add names.
    this.#checkEmpty();
    this.mayHaveAcl = !(await removeAcls(pathUnder(this.path, '')));
    fs.mkdirSync(pathUnder(this.path, UNFINISHED_EXPORT));
    for (const directory of new Set([this.path, ...this.#pinned.unsynced])) syncPath(directory);
  }

  /** Some disks have no owners, and some file servers give root no rights. */
  #giveTo(uid: number): void {
    if (process.geteuid?.() !== 0 || fs.statSync(this.path).uid === uid) return;
    try {
      fs.chownSync(this.path, uid, -1);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'EPERM' && code !== 'EINVAL' && code !== 'ENOTSUP') throw error;
    }
  }

  #checkEmpty(): void {
    if (this.#names().length > 0) throw new Error('it is not empty. Name a new folder');
  }

  #names(): string[] {
    return fs.readdirSync(this.path, 'latin1').filter((name) => name !== 'lost+found');
  }
}

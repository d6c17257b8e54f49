/**
 * Makes the folder of a volume refuse writes while the volume is not mounted. The folder loses its
 * write permission for good. That does not stop root, so a node that may mount also covers the
 * folder with a read-only file system, which has only the note.
 */

import fs from 'node:fs';

import { syncPathSoon } from '../../base/disk/durable.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { Serial } from '../../base/system/serial.ts';
import { COVER_SOURCE } from '../../process/mount-sources.ts';
import { flagsForPinned } from '../../process/mount-target.ts';
import { pinPath, withRealPath } from '../../process/pinned-path.ts';
import { failureOf, isCovered, isMounted, removeCover } from './mounts.ts';
import { NOTE, readNoteText, strayNames } from './note.ts';

const WRITE_BITS = 0o222;

/**
 * Covers the folder $0 of the user $2, with the further arguments as flags. The cover is filled
 * elsewhere, so that the note with the text $1 is never missing. A user namespace may lack $2.
 */
const COVER = `set -e
cover=$(mktemp -d)
trap 'umount -l "$cover" || true; rmdir "$cover"' EXIT
mount -n -t tmpfs -o size=64k,mode=555 ${COVER_SOURCE} "$cover"
printf %s "$1" > "$cover/${NOTE}"
chown "$2" "$cover" 2> /dev/null || true
shift 2
mount -n -o remount,ro "$cover"
mount "$@" -n -o bind "$cover" "$0/"`;

/** The cover of one folder. Its methods take turns, and do nothing while the volume is mounted. */
export class FolderCover {
  readonly #path: string;
  readonly #logger: Logger;
  #mayCover: boolean;
  /** The folder beneath the cover. */
  #covered: fs.promises.FileHandle | null = null;
  readonly #turns = new Serial();

  constructor(
    path: string,
    { mayCover, logger }: { readonly mayCover: boolean; readonly logger: Logger },
  ) {
    this.#path = path;
    this.#mayCover = mayCover;
    this.#logger = logger;
  }

  /** Covers the folder if its files have moved in. A failure is a problem that this cover owns. */
  apply(): Promise<void> {
    return this.#inTurn(async () => {
      if (isCovered(this.#path) || !(await this.#hasNote())) return;
      await this.#changeMode((mode) => mode & ~WRITE_BITS);
      if (this.#mayCover) await this.#cover();
    });
  }

  /** Lets the folder's owner write again, for example to delete the note. */
  lift(): Promise<void> {
    return this.#inTurn(async () => {
      await this.#uncover();
      if (await this.#hasNote()) await this.#changeMode((mode) => mode | fs.constants.S_IWUSR);
    });
  }

  /** Removes the cover for good, so that a stopped node leaves no mount. */
  close(): Promise<void> {
    this.#mayCover = false;
    return this.#inTurn(() => this.#uncover());
  }

  /** Leaves the cover in place, also after the node has stopped. */
  async leave(): Promise<void> {
    await this.#covered?.close();
    this.#covered = null;
  }

  /** Returns the names beside the note in the bare folder, or null if they cannot be seen. */
  strays(): Promise<string[] | null> {
    return this.#turns.run(async () => {
      if (this.#covered !== null) return await strayNames(`/proc/self/fd/${this.#covered.fd}`);
      return isMounted(this.#path) ? null : await strayNames(this.#path);
    });
  }

  /** Gives `mount` a turn. fusermount3 needs the write permission, and no cover may land on top. */
  during<T>(mount: () => Promise<T>): Promise<T> {
    return this.#turns.run(mount);
  }

  #hasNote(): Promise<boolean> {
    return fs.promises.lstat(`${this.#path}/${NOTE}`).then(
      (found) => found.isFile(),
      () => false,
    );
  }

  async #changeMode(change: (mode: number) => number): Promise<void> {
    using folder = pinPath(this.#path);
    // The volume may have been mounted during this turn, and its root would keep the new mode.
    if (isMounted(this.#path)) return;
    const { mode } = await fs.promises.stat(folder.path);
    if (change(mode) === mode) return;
    await fs.promises
      .chmod(folder.path, change(mode))
      .then(() => syncPathSoon(folder.path))
      .catch((error: unknown) => this.#warn(withRealPath(messageOf(error), folder)));
  }

  async #cover(): Promise<void> {
    await this.#uncover();
    using folder = pinPath(this.#path);
    this.#covered = await fs.promises.open(folder.path, fs.constants.O_DIRECTORY);
    const { uid } = await this.#covered.stat();
    const text = readNoteText(folder.real, NOTE).replaceAll('\0', '');
    const words = [folder.path, text, String(uid), ...flagsForPinned(folder)];
    const failure = await failureOf(['/bin/sh', '-c', COVER, ...words]);
    if (failure === null) return;
    this.#mayCover = false;
    this.#warn(withRealPath(failure, folder));
  }

  async #uncover(): Promise<void> {
    const covered = this.#covered;
    if (covered === null) return;
    this.#covered = null;
    // A deployment may have renamed a parent of the folder.
    const current = await fs.promises.readlink(`/proc/self/fd/${covered.fd}`);
    await covered.close();
    await removeCover(current);
  }

  #warn(reason: string): void {
    const path = this.#path;
    const message = `${path} may take writes while its volume is not mounted: ${reason}`;
    problemsOf(this.#logger).raise(
      { kind: 'folder-uncovered', subject: path, message, fields: { path, reason } },
      this,
    );
  }

  #inTurn(step: () => Promise<void>): Promise<void> {
    return this.#turns.run(() => (isMounted(this.#path) ? undefined : step()));
  }
}

/**
 * The folders at which attached volumes are mounted. Each is covered before its volume is asked
 * for, and stays so until `quorlite volume unmount`. So no program writes to a bare folder while
 * the volume is elsewhere, or the node is down. An engine would start a container even on a covered
 * folder, so its folders are deleted instead.
 */

import fs from 'node:fs';
import path from 'node:path';

import { syncPathSoon } from '../../base/disk/durable.ts';
import { must } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { OwnFile } from '../../base/pure/own-file.ts';
import { isSystemError } from '../../base/system/failures.ts';
import { SerialByKey } from '../../base/system/serial.ts';
import { isLink, isServed, markServed, withoutLinks } from '../../process/folders.ts';
import { FolderCover } from '../mount/folder-cover.ts';
import { isMounted, removeDeadMounts } from '../mount/mounts.ts';
import { isOwnName, NOTE, ownNames, readNote } from '../mount/note.ts';
import { type GivenVolume, relativeIn } from '../mount/volume-options.ts';
import { mountRefusal } from './protocol.ts';

/** What a folder is claimed for. */
export interface FolderUse {
  readonly volume: string;
  readonly isTemporary: boolean;
  readonly mayCover: boolean;
}

interface ClaimedFolder extends FolderUse {
  readonly served: Disposable;
  claims: number;
}

const NOTE_TEXT =
  'quorlite mounts an attached volume here. The volume is not mounted now, so this folder\n' +
  'refuses writes. To use the folder for something else, run: quorlite volume unmount DIRECTORY\n';

/** The folders of one node that have a mount, or wait for one. */
export class MountFolders {
  readonly #data: string;
  readonly #logger: Logger;
  readonly #claimed = new Map<string, ClaimedFolder>();
  readonly #turns = new SerialByKey<string>();

  constructor(data: string, logger: Logger) {
    this.#data = fs.realpathSync(data);
    this.#logger = logger;
  }

  /**
   * Returns a path without links in its parents. It touches no volume.
   *
   * @throws {QuorliteError} `configuration` if no volume may be mounted there
   */
  resolve(directory: string): string {
    const parent = withoutLinks(path.dirname(directory), isMounted);
    if (parent === null) throw mountRefusal(`${directory} is in a volume. Choose another folder`);
    const folder = path.join(parent, path.basename(directory));
    if (`${folder}/`.startsWith(`${this.#data}/`))
      throw mountRefusal(`${folder} is in the node's data directory. Choose another folder`);
    if (!this.#claimed.has(folder) && isServed(folder))
      throw mountRefusal(`${folder} is a folder of quorlite run. Choose another folder`);
    if (!isServed(folder) && !isMounted(folder) && isLink(folder))
      throw mountRefusal(`${folder} is a symbolic link. Give its target`);
    return folder;
  }

  /** Makes and covers a folder. Each claim needs its `drop`. */
  claim(folder: string, use: FolderUse): Promise<void> {
    return this.#turns.run(folder, async () => {
      const claimed = this.#claimed.get(folder) ?? (await this.#prepare(folder, use));
      if (claimed.volume !== use.volume)
        throw mountRefusal(
          `${folder} is in use for the volume ${claimed.volume}. Choose another folder`,
        );
      claimed.claims++;
      this.#claimed.set(folder, claimed);
    });
  }

  /** Ends a claim. After the last one, the folder must have no mount of the volume. */
  drop(folder: string): Promise<void> {
    return this.#turns.run(folder, async () => {
      const claimed = must(this.#claimed.get(folder), () => `${folder} is not claimed`);
      if (--claimed.claims > 0) return;
      this.#claimed.delete(folder);
      claimed.served[Symbol.dispose]();
      if (claimed.isTemporary) await deleteFolder(folder);
    });
  }

  /** Runs `step` unless the folder is claimed. Resolves with whether it has run. */
  ifUnclaimed(folder: string, step: (folder: string) => Promise<void>): Promise<boolean> {
    return this.#turns.run(folder, async () => {
      if (this.#claimed.has(folder)) return false;
      await step(folder);
      return true;
    });
  }

  async #prepare(folder: string, use: FolderUse): Promise<ClaimedFolder> {
    if (isMounted(folder)) await removeDeadMounts(folder);
    await writeNote(folder, use).catch((error: unknown) => {
      if (!isSystemError(error)) throw error;
      throw mountRefusal(
        `${folder} must be a folder that the node can write (${messageOf(error)})`,
      );
    });
    const cover = new FolderCover(folder, { mayCover: use.mayCover, logger: this.#logger });
    await cover.apply();
    await cover.leave();
    return { ...use, served: markServed(folder), claims: 0 };
  }
}

/**
 * Refuses a folder that has the place of one of the node's files, even if that file is missing.
 * Only the paths are compared, because a running node must not wait for an archive's drive.
 *
 * @throws {QuorliteError} `configuration`
 */
export function checkNoOwnFile(
  folder: Pick<GivenVolume, 'path' | 'given'>,
  own: readonly OwnFile[],
): void {
  for (const { path: file, what, use } of own)
    if (use === 'trusted' && relativeIn(folder, file) !== null)
      throw mountRefusal(`${folder.path} contains ${what}. Choose another folder`);
}

/** Removes the dead mounts, the cover and the note of a folder. A note of `run` stays. */
export async function uncoverFolder(folder: string): Promise<void> {
  await removeDeadMounts(folder);
  if (!fs.existsSync(`${folder}/${NOTE}`) || readNote(folder) !== null) return;
  if (isOwnName(folder, NOTE)) return;
  fs.chmodSync(folder, fs.statSync(folder).mode | fs.constants.S_IWUSR);
  fs.rmSync(`${folder}/${NOTE}`);
}

/** Uncovers and deletes a folder. Rejects if it has files. */
export async function deleteFolder(folder: string): Promise<void> {
  await uncoverFolder(folder);
  if (fs.existsSync(folder)) fs.rmdirSync(folder);
}

/** Makes a folder with the note. A busy disk must not hold up the node, so no sync blocks. */
async function writeNote(folder: string, { isTemporary }: FolderUse): Promise<void> {
  const firstMade = await fs.promises.mkdir(folder, { recursive: true });
  if ((await ownNames(folder)).length > 0)
    throw mountRefusal(
      `${folder} has files, which the volume would hide. Move them away, or choose an empty ` +
        'folder. To make a volume of them, use quorlite volume create --from',
    );
  if (fs.existsSync(`${folder}/${NOTE}`)) return;
  await fs.promises.writeFile(`${folder}/${NOTE}`, NOTE_TEXT);
  if (isTemporary) return;
  const top = path.dirname(firstMade ?? folder);
  for (let file = `${folder}/${NOTE}`; file.length > top.length; file = path.dirname(file))
    await syncPathSoon(file);
  await syncPathSoon(top);
}

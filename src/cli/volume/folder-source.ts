/** Reads the folder of `quorlite volume create --from`, with the rights of the command's user. */

import fs from 'node:fs';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { loggerOfWarnings } from '../../base/pure/logger.ts';
import { resolveTrusted } from '../../process/pinned-path.ts';
import {
  completeSettings,
  excludedBy,
  type SettingValues,
} from '../../sqlite/request/volume-settings.ts';
import { DiskFolder } from '../../volume/mount/disk-folder.ts';
import { isMounted } from '../../volume/mount/mounts.ts';
import { NOTE } from '../../volume/mount/note.ts';
import type { ContentSize } from '../../volume/tables/content-size.ts';
import { type SourceEntry, unchangedEntries } from '../../volume/tables/local-folder.ts';

const FORK = 'Use "quorlite volume fork" or "quorlite volume export"';

/**
 * Returns the entries of a folder, which fail at their end if it has changed, and their size.
 *
 * @throws {QuorliteError} `configuration` if it is unreadable or in use
 */
export async function openFolder(
  given: string,
  settings: Partial<SettingValues>,
  warn: (text: string) => void,
): Promise<{ readonly entries: AsyncIterable<SourceEntry>; readonly size: ContentSize }> {
  try {
    const path = resolveTrusted(given);
    if (!fs.statSync(path).isDirectory()) throw new Error('it is not a directory');
    if (isMounted(path)) throw new Error(`it is a mounted volume. ${FORK}`);
    // The folder is never set aside or mounted, so it needs no name and no places on a node.
    const volume = {
      path,
      given,
      excluded: excludedBy(settings),
      settings: completeSettings(settings),
      name: '',
      isNamed: true,
      scratch: '',
      local: '',
    };
    const logger = loggerOfWarnings(warn);
    const folder = new DiskFolder(volume, { words: [], hostname: null, logger, use: 'copied' });
    const ignored = new Set<string>();
    const state = await folder.state(ignored);
    // The note of an attached volume has no id.
    if (
      state.kind === 'moved in' ||
      (state.fingerprint === null && fs.existsSync(`${path}/${NOTE}`))
    )
      throw new Error(`its files are in a volume. ${FORK}`);
    const entries = unchangedEntries(folder, ignored, state.fingerprint);
    return { entries, size: await folder.size(ignored) };
  } catch (cause) {
    if (cause instanceof QuorliteError) throw cause;
    throw new QuorliteError('configuration', `Cannot read ${given}: ${messageOf(cause)}`, {
      cause,
    });
  }
}

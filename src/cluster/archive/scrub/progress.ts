/** The object `probe/progress`, from which the next writer continues the pass. */

import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { hasCode } from '../../../base/pure/errors.ts';
import type { EncryptedStore } from '../encrypted-store.ts';
import type { Output } from '../objects.ts';

const NAME = 'probe/progress';
const VERSION = 1;

/** How far the writers have read the archive. */
export interface PassProgress {
  /** The present pass has read the objects whose names have a lower CRC-32. */
  readonly position: number;
  /** When the last whole pass ended, or null if none has. */
  readonly passedMs: number | null;
  /** The objects that were altered, or could not be read. */
  readonly suspects: readonly string[];
}

const NO_PROGRESS: PassProgress = { position: 0, passedMs: null, suspects: [] };

/** Without an intact object of this version, the pass begins anew. @throws {QuorliteError} */
export async function readProgress(store: EncryptedStore): Promise<PassProgress> {
  try {
    const text = decodeText(store.decrypt(await store.get(NAME), NAME, NAME));
    const { version, ...progress } = JSON.parse(text) as PassProgress & { version: number };
    return version === VERSION ? progress : NO_PROGRESS;
  } catch (error) {
    if (!hasCode(error, 'corrupt')) throw error;
    return NO_PROGRESS;
  }
}

/** A late upload only makes the next writer read some objects twice. @throws {QuorliteError} */
export function writeProgress({ store, random }: Output, progress: PassProgress): Promise<void> {
  const bytes = encodeText(JSON.stringify({ version: VERSION, ...progress }));
  return store.put(NAME, Buffer.concat(store.encrypt([bytes], NAME, random)));
}

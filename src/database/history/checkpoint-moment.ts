/** Reads the moment of a checkpoint without opening its database. */

import type { Disk } from '../../base/disk/disk.ts';
import { ByteReader } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { peekStateFile } from '../../sqlite/pages/state-increments.ts';
import type { Moment } from './moment.ts';

/** Stands for a checkpoint that is missing or damaged. */
export const NO_CHECKPOINT: Moment = { index: 0, clockMs: 0 };

/** Returns the index and the time of the last write in the state file at `path`. */
export function checkpointIn(disk: Disk, path: string): Moment {
  const file = disk.open(path, 'existing');
  try {
    const { index, metadataStart } = peekStateFile(file);
    return { index, clockMs: new ByteReader(metadataStart).u53() };
  } catch (error) {
    // Nothing can be rebuilt from a damaged file.
    if (error instanceof QuorliteError && error.code === 'corrupt') return NO_CHECKPOINT;
    throw error;
  } finally {
    file.close();
  }
}

/**
 * Reads the positions that a metadata database stores, without SQLite. The pin does so for each
 * sample, and an instance of SQLite would cost more than the checkpoint that waits.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { isOperational } from '../../base/system/failures.ts';
import {
  integerIn,
  type RecordField,
  recordsIn,
  rootPageOf,
  textIn,
} from '../../database/history/table-records.ts';
import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { failureOf } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { type BaseFile, DamagedPage } from '../../sqlite/pages/base-file.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { checkMetadataFormat } from '../past/metadata-files.ts';
import { UNSTORED } from './proof.ts';

/** Returns the positions that a living metadata database stores. @throws {QuorliteError} */
export function readPositions(machine: DatabaseMachine): Map<DatabaseToken, Index> {
  const pages = machine.pinPages();
  try {
    return positionsIn(pages);
  } catch (error) {
    throw error instanceof DamagedPage ? failureOf(error) : error;
  } finally {
    pages.release();
  }
}

/** Returns the positions in the checkpoint of a metadata database, or null if it is unreadable. */
export function readSavedPositions({ main }: DatabaseMachine): Map<DatabaseToken, Index> | null {
  try {
    return positionsIn(main);
  } catch (error) {
    if (error instanceof DamagedPage || isOperational(error)) return null;
    throw error;
  }
}

/**
 * Returns what `storedPositions` makes of `filesIn`, which a recovery uses for the same proof.
 *
 * @throws {QuorliteError} `wrong-version`, `corrupt`, and what `pages` throws
 */
export function positionsIn(pages: BaseFile): Map<DatabaseToken, Index> {
  const positions = new Map<DatabaseToken, Index>();
  const format = formatOf(pages);
  if (format === null) return positions;
  checkMetadataFormat(format);
  for (const [token] of rowsOf(pages, 'inode_by_token', 'index'))
    positions.set(textIn(token), UNSTORED);
  for (const [field, index] of rowsOf(pages, 'position', 'table')) {
    const token = textIn(field);
    const position = integerIn(index);
    // Without a position, the cluster lacked the database.
    if (position === null) positions.delete(token);
    else if (positions.has(token)) positions.set(token, position);
  }
  return positions;
}

/** Returns null until the folder is moved in. */
function formatOf(pages: BaseFile): number | null {
  const root = rootPageOf(pages, 'volume');
  if (root === null) return null;
  for (const [format, id] of recordsIn(pages, root))
    if (textIn(id) !== '') return integerIn(format);
  return null;
}

function rowsOf(pages: BaseFile, name: string, kind: 'table' | 'index'): Iterable<RecordField[]> {
  const root = rootPageOf(pages, name, kind);
  if (root === null) throw new QuorliteError('corrupt', `the volume lacks the ${kind} ${name}`);
  return recordsIn(pages, root);
}

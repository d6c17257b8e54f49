import type { DatabaseMachine } from '../../database/machine/machine.ts';
import { failureOf } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { DamagedPage } from '../../sqlite/pages/base-file.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { filesIn } from '../past/metadata-files.ts';
import { readOnly } from '../past/metadata-sql.ts';
import { storedPositions } from './proof.ts';

/** Returns the positions that a living metadata database stores. @throws {QuorliteError} */
export function readPositions(machine: DatabaseMachine): Map<DatabaseToken, Index> {
  const pages = machine.pinPages();
  try {
    return storedPositions(filesIn(readOnly(pages), []) ?? []);
  } catch (error) {
    throw error instanceof DamagedPage ? failureOf(error) : error;
  } finally {
    pages.release();
  }
}

import type { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { VERSION } from '../../base/pure/version.ts';
import type { DatabaseMachine } from '../../database/state/machine.ts';
import { openDatabase, THREADED_SQL } from '../../database/state/open.ts';
import { SharedSqlite } from '../../database/state/shared-sqlite.ts';
import { ThreadSlots } from '../../database/state/thread-slots.ts';
import { openSurvivor as openOver, type Survivor } from '../../replication/host/survivor.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { READ_MS, READ_RECORDS, recordsIn } from './records.ts';

export type { KeptDatabase, Survivor } from '../../replication/host/survivor.ts';

/** Settings for opening databases during recovery. Recovery only reads, so minimal ones suffice. */
const LIMITS = { readWorkers: 1, writeTimeoutMs: READ_MS, limits: () => DEFAULT_SETTINGS };

/**
 * Opens the data directory of a stopped node whose cluster has lost its majority.
 * @throws {QuorliteError} `configuration` if the directory holds no cluster data. Other possible
 * codes are `locked`, `corrupt`, `wrong-version`, `disk` and `disk-full`.
 */
export function openSurvivor(directory: string, logger: Logger): Promise<Survivor> {
  const shared = { sqlite: new SharedSqlite(), slots: new ThreadSlots(1) };
  return openOver({
    directory,
    version: VERSION,
    logger,
    openMachine: (place) =>
      openDatabase({ ...place, ...LIMITS, logger, ...shared, sql: THREADED_SQL }),
    readNames,
  });
}

async function readNames(catalog: DatabaseMachine): Promise<ReadonlyMap<GroupId, string | null>> {
  const body = await new Promise<Uint8Array>((resolve, reject: (error: QuorliteError) => void) => {
    const query = { work: READ_RECORDS, statementTimeoutMs: 0, timeoutMs: READ_MS };
    catalog.query(query, { resolve, reject });
  });
  return new Map(recordsIn(body).databases.map(({ id, name }) => [id, name]));
}

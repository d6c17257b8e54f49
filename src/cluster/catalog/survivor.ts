import type { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { VERSION } from '../../base/pure/version.ts';
import { SystemClock } from '../../base/system/system.ts';
import { openDatabase, poolOf, THREADED_SQL } from '../../database/open.ts';
import type { DatabaseMachine } from '../../database/state/machine.ts';
import { SharedSqlite } from '../../database/state/shared-sqlite.ts';
import { openSurvivor as openOver, type Survivor } from '../../replication/host/survivor.ts';
import { DEFAULT_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { CatalogReader, READ_MS } from './table.ts';

export type { KeptDatabase, Survivor } from '../../replication/host/survivor.ts';

/** Settings for opening databases during recovery. Recovery only reads, so minimal ones suffice. */
const LIMITS = { writeTimeoutMs: READ_MS, limits: () => DEFAULT_SETTINGS };

/**
 * Opens the data directory of a stopped node whose cluster has lost its majority.
 * @throws {QuorliteError} `configuration` if the directory holds no cluster data. Other possible
 * codes are `locked`, `corrupt`, `wrong-version`, `disk` and `disk-full`.
 */
export function openSurvivor(directory: string, logger: Logger): Promise<Survivor> {
  const pool = poolOf(THREADED_SQL, { clock: new SystemClock(), readWorkers: 1, functions: null });
  const shared = { sqlite: new SharedSqlite(), pool };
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
  const reader = new CatalogReader(
    (work) =>
      new Promise((resolve, reject: (error: QuorliteError) => void) => {
        catalog.query({ work, statementTimeoutMs: 0, timeoutMs: READ_MS }, { resolve, reject });
      }),
  );
  const { databases } = await reader.read();
  return new Map([...databases.values()].map(({ id, name }) => [id, name]));
}

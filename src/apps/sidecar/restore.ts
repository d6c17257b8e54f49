import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { programFile } from '../../base/system/package-files.ts';

/** `path` is the application's database file. `dump` is the SQLite file to restore rows from. */
export interface Restore {
  readonly path: string;
  readonly dump: string;
}

/**
 * Replaces the rows of the application's replicated tables with the rows from the file `dump`. This
 * is done in one ordinary transaction, which is then replicated to the other nodes.
 *
 * @throws {QuorliteError} `invalid-request` if the restore fails. No rows are changed in that case.
 */
export async function restore(workerData: Restore): Promise<void> {
  const url = programFile('workers/sidecar-restore');
  await once(new Worker(url, { workerData }), 'exit').catch((cause: unknown) => {
    throw new QuorliteError('invalid-request', `Cannot restore: ${messageOf(cause)}`, { cause });
  });
}

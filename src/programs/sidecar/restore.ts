import { once } from 'node:events';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { startWorker } from '../../base/system/threads.ts';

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
export async function restore(data: Restore): Promise<void> {
  const { worker } = startWorker('workers/sidecar-restore', { data });
  await once(worker, 'exit').catch((cause: unknown) => {
    throw new QuorliteError('invalid-request', `Cannot restore: ${messageOf(cause)}`, { cause });
  });
}

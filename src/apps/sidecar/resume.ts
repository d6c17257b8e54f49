import { setTimeout as delay } from 'node:timers/promises';

import { QuorliteError } from '../../base/pure/errors.ts';
import { foldName } from '../../base/pure/text.ts';
import type { AppFile } from './file/app-file.ts';
import { isInstalled, openExisting } from './file/install.ts';
import type { Keep } from './file/layout.ts';
import { loadTracked } from './schema/tracked.ts';

/** How long to wait for the sidecar to handle a resume request. */
const WAIT_MS = 10_000;
/** How often to check whether the request has been handled. */
const POLL_MS = 20;

/**
 * Asks the sidecar to resume replicating the schema object `name`, such as a table or view, and
 * waits for the result. Returns false on timeout. The request then stays in the database at `path`
 * until a sidecar handles it.
 *
 * @throws {QuorliteError} `invalid-request` if replication is not stopped, or cannot be resumed
 */
export async function resume(path: string, name: string, keep: Keep): Promise<boolean> {
  const file = openExisting(path);
  try {
    const slot = await requestResume(file, name, keep);
    for (
      const deadline = performance.now() + WAIT_MS;
      slot in file.get('resume');
      await delay(POLL_MS)
    )
      if (performance.now() > deadline) return false;
    const reason = loadTracked(file).find((one) => one.slot === slot)?.stopped ?? null;
    if (reason !== null) throw refusal(name, reason);
    return true;
  } finally {
    file[Symbol.dispose]();
  }
}

/**
 * Asks the sidecar to resume replicating the schema object `name`, such as a table or view. The
 * request is stored in the database `file`. Returns the object's id.
 */
export function requestResume(file: AppFile, name: string, keep: Keep): Promise<number> {
  return file.write(() => {
    const stopped = isInstalled(file)
      ? loadTracked(file).filter((one) => one.stopped !== null)
      : [];
    const found = stopped.find(({ object }) => foldName(object.name) === foldName(name));
    const others = stopped.map(({ object }) => object.name).join(', ') || 'none';
    if (found === undefined)
      throw refusal(name, `its replication is not stopped (replication is stopped for: ${others})`);
    file.set('resume', { ...file.get('resume'), [found.slot]: keep });
    return found.slot;
  });
}

function refusal(name: string, reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot resume ${name}: ${reason}`);
}

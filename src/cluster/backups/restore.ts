import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { LargeFile } from '../../base/system/large-file.ts';
import { recordName } from './object-name.ts';
import { openTarget } from './open-target.ts';
import type { RestorePlan } from './plan.ts';
import { readRecord } from './record.ts';

/** The magic number of gzip; see RFC 1952, section 2.3.1. */
const GZIP = Buffer.from([0x1f, 0x8b]);

/**
 * Downloads the newest backup stored under `plan.name`, and writes it to `path` as a SQLite file.
 *
 * @throws {QuorliteError} `configuration` if the download fails or times out
 */
export async function fetchBackup(
  plan: RestorePlan,
  path: string,
  stopping: AbortSignal,
): Promise<void> {
  const target = openTarget(plan);
  const signal = AbortSignal.any([stopping, AbortSignal.timeout(plan.timeoutMs)]);
  try {
    const record = await readRecord(target, plan.name, signal);
    // `record` names the newest backup. If it is malformed, fail rather than download `plan.name`,
    // which may be a much older backup.
    if (record === 'malformed') throw new Error(`${recordName(plan.name)} is malformed`);
    const stored = await target.get(record?.object ?? plan.name, signal);
    if (stored === null) throw new Error('there is no such backup');
    await once(stored, 'readable', { signal });
    const first = stored.read() as Buffer | null;
    if (first !== null) stored.unshift(first);
    const isCompressed = first?.subarray(0, GZIP.length).equals(GZIP) === true;
    const steps = isCompressed ? [createGunzip()] : [];
    await pipeline([stored, ...steps, new LargeFile(path)], { signal });
  } catch (error) {
    throw new QuorliteError(
      'configuration',
      `Cannot restore ${plan.name} from ${target.place}: ${messageOf(error)}`,
      { cause: error },
    );
  }
}

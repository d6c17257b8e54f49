import { addAbortSignal, type Readable } from 'node:stream';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { recordName } from './object-name.ts';
import { openTarget } from './open-target.ts';
import type { RestorePlan } from './plan.ts';
import { readRecord } from './record.ts';

/**
 * Downloads the newest backup stored under `plan.name`.
 *
 * @throws {QuorliteError} `configuration` if the download fails or times out
 */
export async function* fetchBackup(
  plan: RestorePlan,
  stopping: AbortSignal,
): AsyncGenerator<Uint8Array> {
  const target = openTarget(plan);
  const signal = AbortSignal.any([stopping, AbortSignal.timeout(plan.timeoutMs)]);
  try {
    const record = await readRecord(target, plan.name, signal);
    // `record` names the newest backup. If it is malformed, fail rather than download `plan.name`,
    // which may be a much older backup.
    if (record === 'malformed') throw new Error(`${recordName(plan.name)} is malformed`);
    const newest = async (): Promise<Readable | null> => {
      const all = await target.versions(plan.name, signal);
      const object = all
        .filter((one) => one !== recordName(plan.name))
        .sort()
        .at(-1);
      return object === undefined ? null : target.get(object, signal);
    };
    // rqlite writes no record, and the backup that a record names may have been deleted.
    const stored = (await target.get(record?.object ?? plan.name, signal)) ?? (await newest());
    if (stored === null) throw new Error('there is no such backup');
    yield* addAbortSignal(signal, stored);
  } catch (error) {
    throw new QuorliteError(
      'configuration',
      `Cannot restore ${plan.name} from ${target.place}: ${messageOf(error)}`,
      { cause: error },
    );
  }
}

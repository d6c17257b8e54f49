import { keepVolume } from '../catalog/volume-rules.ts';
import type { Operations } from '../control/operations.ts';

/** Gives a database another name. @throws {QuorliteError} `unknown-database`, `name-taken` */
export async function renameDatabase(
  operations: Operations,
  name: string,
  to: string,
): Promise<void> {
  await operations.run([name, to], false, async () => {
    const named = operations.get(name);
    keepVolume(named.record, { verb: 'rename', remedy: 'Its name follows that of its file' });
    operations.keepFree(to);
    const isForced = await operations.mustForce(named, false);
    return { kind: 'rename', old: named.record, name: to, isForced, copy: null };
  });
}

import { QuorliteError } from '../../base/pure/errors.ts';
import { ALL_LEFT_OUT, LEFT_OUT_REMEDY, leftOutIn } from '../../cluster/catalog/left-out.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { Parts } from '../../cluster/control/parts.ts';

/** Whether a recovery has found no consistent state of a volume. */
export async function isLeftOut({ agent, table }: Parts, volume: string): Promise<boolean> {
  const groups = leftOutIn(await table.select(ALL_LEFT_OUT));
  const metadata = agent.named.get(metadataDatabaseOf(volume))?.record;
  return metadata !== undefined && groups.has(metadata.id);
}

/** Call it before a mount. @throws {QuorliteError} `invalid-request` if the volume is left out */
export async function checkNotLeftOut(parts: Parts, volume: string): Promise<void> {
  if (!(await isLeftOut(parts, volume))) return;
  const text = `Cannot mount the volume ${volume}: a recovery has found no consistent state of it`;
  throw new QuorliteError('invalid-request', `${text}. ${LEFT_OUT_REMEDY}`);
}

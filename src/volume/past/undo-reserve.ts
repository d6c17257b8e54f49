import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import type { LoadParts } from '../../cluster/history/publish.ts';
import { warningsOf } from '../../cluster/history/undos.ts';

/**
 * Reserves the last states of a volume's databases. Returns why they may not be kept.
 *
 * @throws {QuorliteError} if the operation is not forced, and no undo is reserved
 */
export async function reserveUndos(
  { undos }: LoadParts,
  records: readonly DatabaseRecord[],
  isForced: boolean,
): Promise<string[]> {
  const warnings: string[] = [];
  for (const record of records) {
    // An undo runs on one node, so the same node must keep all databases.
    const found = await undos.reserveAlsoHere(record);
    if (found.kind === 'reserved') {
      if (warnings.length === 0)
        warnings.push(...warningsOf(`the volume ${volumeOf(record)}`, found));
      continue;
    }
    const reason = 'reason' in found ? found.reason : 'it keeps no history';
    const text = `the present content of ${record.name} cannot be kept for an undo (${reason})`;
    if (!isForced)
      throw new QuorliteError('invalid-request', `${text}. Make room, or use the option "force"`);
    warnings.push(...warningsOf(String(record.name), { kind: 'refused', reason }));
  }
  return warnings;
}

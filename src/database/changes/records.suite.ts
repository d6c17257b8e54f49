import { ValueRow } from '../../sqlite/result/value-row.ts';
import { encodeTable } from '../../sqlite/rows/table.ts';
import { ChangesWriter } from '../../sqlite/rows/writer.ts';
import type { HistoryPart } from './history-files.ts';

/**
 * Fakes reading a change history in which one transaction is split across log entries 1 to 3.
 * Returns the changes of the single entry that follows index `after`.
 */
export function splitChanges({ after }: { readonly after: number | null }): Promise<HistoryPart> {
  const writer = new ChangesWriter(1);
  const columns = [{ name: 'v', keyPlace: 0, isGenerated: false }];
  const table = { bytes: encodeTable({ name: 't', columns }), place: -1 };
  for (const value of [1, 2, 3]) writer.insert(table, BigInt(value), new ValueRow([value]));
  writer.end();
  const index = (after ?? 0) + 1;
  const bytes = writer.take()[index - 1];
  if (bytes === undefined) return Promise.resolve({ records: [], through: 3 });
  return Promise.resolve({
    records: [{ index, clockMs: 0, compression: 0, bytes }],
    through: index,
  });
}

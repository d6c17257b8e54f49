import type { HranaResult } from '../../sqlite/result/hrana-results.ts';

const ROWS = ',"rows":[';

/** Returns a result of the plain format without its rows. */
export function withoutRows(result: HranaResult): HranaResult {
  if (result.kind !== 'result') return result;
  const json = Buffer.from(result.json.buffer, result.json.byteOffset, result.json.length);
  // A JSON string escapes its quotes, so neither text can be part of a name or a value.
  const [from, to] = [json.indexOf(ROWS) + ROWS.length, json.lastIndexOf('],"affected_row_count"')];
  if (from === to) return result;
  return { kind: 'result', json: Buffer.concat([json.subarray(0, from), json.subarray(to)]) };
}

/**
 * The internal encoding of results for libSQL's Hrana protocol. Each result consists of a separator
 * byte, a byte for its kind, and JSON. The separator is a control character, so it cannot occur in
 * the JSON.
 */

/** The byte that starts each result: the ASCII record separator. */
export const HRANA_MARK = 0x1e;

/** The kind byte that follows `HRANA_MARK`. */
export const HRANA_KIND = { result: 0x72, error: 0x65, skipped: 0x73 } as const;

/** The outcome of one statement. */
export interface HranaResult {
  readonly kind: keyof typeof HRANA_KIND;
  /**
   * JSON in the format of libSQL's Hrana protocol. If `kind` is `result`, it holds the statement's
   * output or metadata. If `kind` is `error`, it holds the error. For a skipped statement, it is
   * the JSON text `null`.
   */
  readonly json: Uint8Array;
}

/** Splits the output of a `HranaWriter` into one result per statement. */
export function readHranaResults(bytes: Uint8Array): readonly HranaResult[] {
  const results: HranaResult[] = [];
  for (let start = 0; start < bytes.length;) {
    const mark = bytes.indexOf(HRANA_MARK, start + 1);
    const end = mark < 0 ? bytes.length : mark;
    results.push({ kind: kindOf(bytes[start + 1]), json: bytes.subarray(start + 2, end) });
    start = end;
  }
  return results;
}

function kindOf(byte: number | undefined): HranaResult['kind'] {
  if (byte === HRANA_KIND.result) return 'result';
  return byte === HRANA_KIND.skipped ? 'skipped' : 'error';
}

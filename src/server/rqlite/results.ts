/** The result of one write statement, in rqlite's JSON format. */
export interface WriteResult {
  readonly last_insert_id?: number;
  readonly rows_affected?: number;
  readonly error?: string;
}

/** Returns each statement's error or null. The list may be empty if no statement failed. */
export function errorsIn(body: Uint8Array): readonly (string | null)[] {
  // Avoid parsing the JSON if it contains no error, which is the usual case.
  if (!Buffer.from(body.buffer, body.byteOffset, body.length).includes('"error":')) return [];
  return resultsIn(body).map((result) => result?.error ?? null);
}

/** Parses the results of a write. The result of a skipped statement is null. */
export function resultsIn(body: Uint8Array): readonly (WriteResult | null)[] {
  return JSON.parse(`[${new TextDecoder().decode(body)}]`) as readonly (WriteResult | null)[];
}

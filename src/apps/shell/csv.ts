/** A record of a CSV file, and the line that it begins on, counted from 1. */
export interface CsvRecord {
  readonly fields: readonly string[];
  readonly line: number;
}

/** Matches a quoted or unquoted field and the separator after it. */
const FIELD = /(?:"([^"]*(?:""[^"]*)*)"|([^",\r\n][^,\r\n]*|))(,|\r?\n)/y;

/** Parses CSV (RFC 4180) from a stream of text chunks. @throws if a quoted field is malformed */
export async function* csvRecords(source: AsyncIterable<string>): AsyncGenerator<CsvRecord> {
  let text = '';
  let line = 1;
  let isFirst = true;
  /** Yields the complete records in `text`, and keeps the remainder for the next chunk. */
  const take = function* (): Generator<CsvRecord> {
    let fields: string[] = [];
    let used = 0;
    FIELD.lastIndex = 0;
    for (let match = FIELD.exec(text); match !== null; match = FIELD.exec(text)) {
      const [, quoted, bare = '', end] = match;
      fields.push(quoted?.replaceAll('""', '"') ?? bare);
      if (end === ',') continue;
      const record = text.slice(used, FIELD.lastIndex);
      // Skip empty lines.
      if (!/^\r?\n$/.test(record)) yield { fields, line };
      line += record.split('\n').length - 1;
      used = FIELD.lastIndex;
      fields = [];
    }
    text = text.slice(used);
  };
  for await (const piece of source) {
    text += isFirst ? piece.replace(/^\uFEFF/, '') : piece;
    isFirst = false;
    // Only a chunk with a line break can complete a record.
    if (piece.includes('\n')) yield* take();
  }
  if (text !== '') text += '\n';
  yield* take();
  if (text !== '')
    throw new Error(`line ${line} has a quote that is not closed, or text after a closing quote`);
}

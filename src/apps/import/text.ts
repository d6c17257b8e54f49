import { TextFileDecoder } from '../../base/pure/text-file.ts';
import { refused, shown, type Source } from './terms.ts';

/** Text is passed on in pieces of at most this many bytes, which bounds the rows in memory. */
const PIECE_BYTES_MAX = 65_536;

/** A database cannot hold more. It also ends a compressed file that has no end. */
const FILE_BYTES_MAX = 64 * 2 ** 30;

/** What other encodings look like in Windows-1252: UTF-8, other scripts, Mac, Central European. */
const NOT_WESTERN =
  /[ÂÃ][\xa0-\xbf]|â€|[\xc0-\xff]{4}|[^\0-\x7f]{6}|[\x80-\x9f]|[a-z][ŽŠŸ‚„†‡ˆ‰‹³¹][a-z]/;

/** The first bytes of files that users mistake for CSV. */
const OTHER_FILES: readonly (readonly [RegExp, string])[] = [
  [/^SQLite format 3\0/, 'it is a SQLite database. Load it instead of importing it'],
  [/^(?:PK\x03\x04|\xd0\xcf\x11\xe0)/, 'it is a workbook or an archive. Save the sheet as CSV'],
  [/^(?:PAR1\x15|%PDF-|\x89PNG|\x28\xb5\x2f\xfd)/, 'it is not text. Convert it to CSV'],
];

/**
 * Calls `read` with the text of a file. If that is not Unicode and `encoding` is null, it tries
 * again with Windows-1252, which Excel writes in Western countries, and returns a note about it.
 */
export async function withText<T>(
  bytes: Source<Uint8Array>,
  encoding: string | null,
  read: (text: Source<string>) => Promise<T>,
): Promise<readonly [result: T, notes: readonly string[]]> {
  try {
    return [await read(() => textOf(bytes, encoding ?? 'utf-8')), []];
  } catch (error) {
    if (
      encoding !== null ||
      !(error instanceof Error) ||
      !/^line \d+ is not UTF-8/.test(error.message)
    )
      throw error;
    let example: string | undefined;
    const result = await read(async function* () {
      for await (const text of textOf(bytes, 'windows-1252')) {
        if (NOT_WESTERN.test(text))
          throw refused(`${error.message}, or name its encoding with --encoding`);
        example ??= /[a-z]{0,20}[^\0-\x7f]\p{L}{0,20}/iu.exec(text)?.[0];
        yield text;
      }
    });
    const note = `The file is not UTF-8, and was read as Windows-1252. If ${shown(example ?? '')}`;
    return [result, [`${note} is wrong, use --encoding.`]];
  }
}

async function* textOf(bytes: Source<Uint8Array>, encoding: string): AsyncGenerator<string> {
  const decoder = new TextFileDecoder(encoding);
  let total = 0;
  for await (const piece of bytes()) {
    const head = total === 0 ? String.fromCharCode(...piece.subarray(0, 16)) : '';
    const other = OTHER_FILES.find(([start]) => start.test(head));
    if (other !== undefined) throw refused(other[1]);
    total += piece.length;
    if (total > FILE_BYTES_MAX) throw refused('it has more than 64 GiB, the limit of a database');
    for (let at = 0; at < piece.length; at += PIECE_BYTES_MAX)
      yield decoder.push(piece.subarray(at, at + PIECE_BYTES_MAX));
  }
  yield decoder.finish();
}

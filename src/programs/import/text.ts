import { TextFileDecoder } from '../../base/pure/text-file.ts';
import { refused, shown, type Source } from './terms.ts';

/** Text is passed on in pieces of at most this many bytes, which bounds the rows in memory. */
const PIECE_BYTES_MAX = 65_536;

/** A database cannot hold more. It also ends a compressed file that has no end. */
const FILE_BYTES_MAX = 64 * 2 ** 30;

/** What other encodings look like in Windows-1252: UTF-8, other scripts, Mac, Central European. */
const NOT_WESTERN =
  /[ÂÃ][\xa0-\xbf]|â€|[\xc0-\xff]{4}|[^\0-\x7f]{6}|[\x80-\x9f]|[a-z][ŽŠŸ‚„†‡ˆ‰‹³¹][a-z]/;

/** Letters that the Western, Central European and Turkish code pages all encode alike. */
const COMMON_LETTER = /[áâäçéëíîóôöúüß]/i;

/** The note about a guessed encoding shows at most this many words. */
const EXAMPLES_MAX = 5;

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
    const words = new Map<string, string>();
    const result = await read(async function* () {
      for await (const text of textOf(bytes, 'windows-1252')) {
        if (NOT_WESTERN.test(text))
          throw refused(`${error.message}, or name its encoding with --encoding`);
        collectWords(text, words);
        yield text;
      }
    });
    const note = `The file is not UTF-8, and was read as Windows-1252. If ${examplesOf(words)}`;
    return [result, [`${note} is wrong, use --encoding.`]];
  }
}

/** Adds to `words` the first word with each character that is not ASCII. */
function collectWords(text: string, words: Map<string, string>): void {
  for (const { 0: character, index } of text.matchAll(/[^\0-\x7f]/g)) {
    if (words.has(character)) continue;
    const before = text.slice(Math.max(0, index - 20), index).replace(/^.*\P{L}/su, '');
    const after = text.slice(index + 1, index + 21).replace(/\P{L}.*$/su, '');
    words.set(character, before + character + after);
  }
}

/** Lists some of the words, beginning with those that another code page would read differently. */
function examplesOf(words: ReadonlyMap<string, string>): string {
  const doubtful = [...words].filter(([character]) => !COMMON_LETTER.test(character));
  const distinct = new Set([...doubtful, ...words].map(([, word]) => shown(word)));
  const list = new Intl.ListFormat('en-GB', { type: 'disjunction' });
  return list.format([...distinct].slice(0, EXAMPLES_MAX));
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

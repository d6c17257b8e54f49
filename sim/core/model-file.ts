/**
 * The file format of the simulator's model database, which stores key-value pairs called cells. The
 * file has a header line, then one line per page of cells. Each line has its own checksum, so the
 * other pages remain readable if one page is corrupted.
 */
import { decodeText, encodeText } from '../../src/base/pure/bytes.ts';
import type { Index } from '../../src/replication/raft/entry.ts';
import { fold, hashText } from '../common/random.ts';
import { FIRST_DIGEST } from './model-entry.ts';

/** The number of pages in the file. Each key is assigned to a page by its hash. */
const PAGES = 8;

const CHECKSUM_DIGITS = 8;

/** The page number used for the header line. Data pages start at 0. */
const HEADER = -1;

/** The contents of the model database at a point where no transaction is partly applied. */
export interface StoredState {
  readonly index: Index;
  readonly digest: string;
  readonly cells: ReadonlyMap<string, number>;
  /** The corrupted pages and their raw contents, by page number. */
  readonly damaged: ReadonlyMap<number, string>;
}

/** The contents of the model database, as decoded from its file. */
export interface DecodedState extends StoredState {
  readonly cells: Map<string, number>;
}

/** Returns the number of the page that stores `cell`. */
export function pageOf(cell: string): number {
  return hashText(cell) % PAGES;
}

/** Encodes a state as a file. Corrupted pages stay corrupted. */
export function encodeState({ index, digest, cells, damaged }: StoredState): Uint8Array {
  const pages: [string, number][][] = Array.from({ length: PAGES }, () => []);
  for (const cell of cells) pages[pageOf(cell[0])]?.push(cell);
  const lines = pages.map((page, at) => damaged.get(at) ?? lineOf(page, at));
  return encodeText([lineOf({ index, digest }, HEADER), ...lines].join('\n'));
}

/** Decodes a file. Returns an empty state if the file is missing or its header is corrupted. */
export function decodeState(bytes: Uint8Array | null): DecodedState {
  const cells = new Map<string, number>();
  const damaged = new Map<number, string>();
  if (bytes === null) return { index: 0, digest: FIRST_DIGEST, cells, damaged };
  const [first = '', ...lines] = decodeText(bytes).split('\n');
  const header = contentOf(first, HEADER) as Pick<StoredState, 'index' | 'digest'> | null;
  for (let page = 0; page < PAGES; page++) {
    const line = lines[page] ?? '';
    const found = contentOf(line, page) as [string, number][] | null;
    // If the header is corrupted, the log index that the pages belong to is unknown. Mark each page
    // as damaged and erase it, so that it cannot look valid after a new header is written.
    if (header === null) damaged.set(page, '');
    else if (found === null) damaged.set(page, line);
    else for (const [cell, value] of found) cells.set(cell, value);
  }
  const { index, digest } = header ?? { index: 0, digest: FIRST_DIGEST };
  return { index, digest, cells, damaged };
}

function lineOf(content: unknown, place: number): string {
  const text = JSON.stringify(content);
  return checksumOf(text, place) + text;
}

function contentOf(line: string, place: number): unknown {
  const text = line.slice(CHECKSUM_DIGITS);
  const isRight = text !== '' && line.slice(0, CHECKSUM_DIGITS) === checksumOf(text, place);
  return isRight ? JSON.parse(text) : null;
}

/**
 * Computes a checksum over both a line's text and its page number, `place`. The file has one line
 * per page, so a stray line break moves later lines to the wrong page number. Their checksums then
 * no longer match.
 */
function checksumOf(text: string, place: number): string {
  return fold(hashText(text), place).toString(16).padStart(CHECKSUM_DIGITS, '0');
}

/** Decodes text files as editors, shells and spreadsheets save them. */

import { QuorliteError } from './errors.ts';

/** The encodings that the start of a file reveals. */
export type UnicodeEncoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** `encodingOf` looks at this many bytes. */
export const ENCODING_HEAD_BYTES = 4;

/**
 * Returns the encoding of a file that starts with `head`. Without a byte order mark, UTF-16 is
 * recognized if the first two characters are Latin. Everything else counts as UTF-8.
 *
 * @throws {QuorliteError} `invalid-request` for UTF-32
 */
export function encodingOf(head: Uint8Array): UnicodeEncoding {
  const [a, b, c, d] = head;
  const isLittle = a === 0xff && b === 0xfe;
  if ((isLittle && c === 0 && d === 0) || (a === 0 && b === 0 && c === 0xfe && d === 0xff))
    throw new QuorliteError('invalid-request', 'the file is in UTF-32. Save it as UTF-8');
  if (isLittle || (a !== 0 && b === 0 && c !== 0 && d === 0)) return 'utf-16le';
  if ((a === 0xfe && b === 0xff) || (a === 0 && b !== 0 && c === 0 && d !== 0)) return 'utf-16be';
  return 'utf-8';
}

/** Decodes a whole file, as `TextFileDecoder` does. */
export function decodeTextFile(bytes: Uint8Array, otherwise = 'utf-8'): string {
  const decoder = new TextFileDecoder(otherwise);
  return decoder.push(bytes) + decoder.finish();
}

/**
 * Decodes a file piece by piece, and drops its byte order mark. It never replaces a byte: `push`
 * and `finish` throw a `QuorliteError` (`invalid-request`) that names the line, and quotes nothing.
 */
export class TextFileDecoder {
  readonly #otherwise: string;
  #encoding = '';
  #decoder: InstanceType<typeof TextDecoder> | null = null;
  #head: Uint8Array = new Uint8Array(0);
  /** The last character so far, if it is UTF-8 and not ASCII. It may be incomplete. */
  #tail: readonly number[] = [];
  #line = 1;
  #isAfterReturn = false;

  /** `otherwise`, such as `windows-1252`, is the encoding of a file that reveals none. */
  constructor(otherwise = 'utf-8') {
    this.#otherwise = otherwise;
  }

  /** Returns the characters that `piece` completes. */
  push(piece: Uint8Array): string {
    if (this.#decoder !== null) return this.#decode(piece, true);
    this.#head = joined(this.#head, piece);
    return this.#head.length < ENCODING_HEAD_BYTES ? '' : this.#decode(this.#head, true);
  }

  /** Returns the rest at the end of the file. */
  finish(): string {
    return this.#decode(this.#decoder === null ? this.#head : new Uint8Array(0), false);
  }

  #decode(bytes: Uint8Array, stream: boolean): string {
    this.#decoder ??= this.#begin(bytes);
    try {
      const text = this.#decoder.decode(bytes, { stream });
      const tail = this.#encoding === 'utf-8' ? [...this.#tail, ...bytes.subarray(-4)] : [];
      const lead = tail.findLastIndex((byte) => byte >> 6 !== 2);
      this.#tail = (tail[lead] ?? 0) < 0x80 ? [] : tail.slice(lead);
      return this.#count(text);
    } catch (cause) {
      this.#count(validStartOf(joined(this.#tail, bytes), this.#encoding));
      const text = `line ${this.#line} is not ${this.#encoding.toUpperCase()} text`;
      throw new QuorliteError('invalid-request', `${text}. Save the file as UTF-8`, { cause });
    }
  }

  #begin(head: Uint8Array): InstanceType<typeof TextDecoder> {
    const found = encodingOf(head);
    const hasMark = head[0] === 0xef && head[1] === 0xbb && head[2] === 0xbf;
    this.#encoding = found === 'utf-8' && !hasMark ? this.#otherwise : found;
    try {
      return new TextDecoder(this.#encoding, { fatal: true });
    } catch (cause) {
      const text = `${this.#encoding} is not a known encoding. Try windows-1252 or utf-16le`;
      throw new QuorliteError('invalid-request', text, { cause });
    }
  }

  /** Counts the lines of `text`, which end with LF, CRLF or CR. */
  #count(text: string): string {
    if (text === '') return text;
    if (this.#isAfterReturn && text.startsWith('\n')) this.#line--;
    for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) this.#line++;
    for (let at = text.indexOf('\r'); at >= 0; at = text.indexOf('\r', at + 1))
      if (text[at + 1] !== '\n') this.#line++;
    this.#isAfterReturn = text.endsWith('\r');
    return text;
  }
}

/** Returns the text before the first invalid byte. */
function validStartOf(piece: Uint8Array, encoding: string): string {
  let [text, valid, invalid] = ['', 0, piece.length + 1];
  while (invalid - valid > 1) {
    const end = (valid + invalid) >> 1;
    try {
      const decoder = new TextDecoder(encoding, { fatal: true });
      text = decoder.decode(piece.subarray(0, end), { stream: true });
      valid = end;
    } catch {
      invalid = end;
    }
  }
  return text;
}

function joined(first: ArrayLike<number>, second: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(first.length + second.length);
  bytes.set(first);
  bytes.set(second, first.length);
  return bytes;
}

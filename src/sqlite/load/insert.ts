/**
 * Takes the literals out of an INSERT statement. Almost all of a dump consists of such statements,
 * and binding values to one prepared statement is several times as fast as preparing each.
 */

import { isUtf8 } from 'node:buffer';

import { PARAMETERS_MAX } from '../request/limits.ts';
import { TYPE } from '../result/row-source.ts';
import { LONG_INTEGER, type PackedValues } from '../wasm/parameters.ts';

const NAME = /(?:"(?:[^"]|"")*"|'(?:[^']|'')*'|`[^`]*`|\[[^\]]*\]|[\w$\x80-\xff]+)/.source;
const SPACE = /[ \t\r\n]/.source;

/** Matches an INSERT up to its first value, unless it writes to a table of SQLite's own. */
const HEAD = new RegExp(
  String.raw`^(?:INSERT(?: +OR +\w+)?|REPLACE) +INTO +(?!\W?sqlite_)NAME`
    .concat(String.raw`(?: *\( *NAME(?: *, *NAME)* *\) *| +)VALUES *\(`)
    .replaceAll(' ', SPACE)
    .replaceAll('NAME', () => NAME),
  'i',
);
const HEAD_BYTES_MAX = 16_384;

/** The words with which dumps write line ends and odd bytes. Parameters mean the same in them. */
const WORDS = new Set(['replace', 'char', 'unistr', 'cast', 'as', 'text']);

/** A double holds every integer with this many digits. */
const DIGITS_MAX = 15;

const KEPT_BYTES = 65_536;

const CODE = { quote: 0x27, open: 0x28, close: 0x29, comma: 0x2c, minus: 0x2d, dot: 0x2e } as const;
const SEMICOLON = 0x3b;

/** The value of each hexadecimal digit, and -1 for other bytes. */
const NIBBLES = Int8Array.from({ length: 256 }, (_, code) =>
  code < 0x80 ? '0123456789abcdef'.indexOf(String.fromCharCode(code).toLowerCase()) : -1,
);

/** Parses one statement after another, and holds the last. */
export class Insert implements PackedValues {
  /** The statement, with `?` for each literal. */
  sql = '';
  count = 0;
  readonly types: Uint8Array = new Uint8Array(PARAMETERS_MAX);
  readonly numbers: Float64Array = new Float64Array(PARAMETERS_MAX);
  readonly longs: BigInt64Array = new BigInt64Array(this.numbers.buffer);
  bytes: Buffer = Buffer.allocUnsafe(KEPT_BYTES);
  length = 0;
  #head: Buffer = Buffer.alloc(0);
  #headText = '';
  /** The tokens after the head of the previous statement, which most statements share. */
  readonly #shape: string[] = [];
  #tokens = 0;
  #isSame = false;

  /** Returns the end of the statement at `start`, or -1 if it is incomplete or of another kind. */
  parse(script: Buffer, start: number): number {
    if (!this.#readHead(script, start)) return -1;
    if (this.bytes.length > KEPT_BYTES) this.bytes = Buffer.allocUnsafe(KEPT_BYTES);
    this.count = 0;
    this.length = 0;
    this.#tokens = 0;
    const end = this.#readValues(script, start + this.#head.length);
    if (end < 0) this.sql = '';
    else if (!this.#isSame || this.#tokens !== this.#shape.length) {
      this.#shape.length = this.#tokens;
      this.sql = this.#headText + this.#shape.join('');
    }
    return end;
  }

  #readHead(script: Buffer, start: number): boolean {
    const head = this.#head;
    let same = 0;
    while (same < head.length && script[start + same] === head[same]) same++;
    const isKnown = same > 0 && same === head.length;
    this.#isSame = isKnown && this.sql !== '';
    if (isKnown) return true;
    if (!'iIrR'.includes(String.fromCharCode(script[start] ?? 0))) return false;
    const found = HEAD.exec(script.toString('latin1', start, start + HEAD_BYTES_MAX))?.[0];
    const bytes = Buffer.from(found ?? '', 'latin1');
    if (found === undefined || !isUtf8(bytes)) return false;
    [this.#head, this.#headText] = [bytes, bytes.toString()];
    return true;
  }

  #readValues(script: Buffer, start: number): number {
    let wantsValue = true;
    for (let at = start; at >= 0 && at < script.length;) {
      const code = script[at] ?? 0;
      if (code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09) at++;
      else if (code === SEMICOLON) return at + 1;
      else if (code === CODE.comma || code === CODE.open || code === CODE.close) {
        this.#note(code === CODE.comma ? ',' : code === CODE.open ? '(' : ')');
        wantsValue = code !== CODE.close;
        at++;
      } else {
        const end = wantsValue ? this.#readLiteral(script, at) : -1;
        if (end >= 0) this.#note('?');
        at = end >= 0 ? end : this.#readWord(script, at);
        wantsValue = false;
      }
    }
    return -1;
  }

  #note(token: string): void {
    if (this.#shape[this.#tokens] !== token) {
      this.#shape[this.#tokens] = token;
      this.#isSame = false;
    }
    this.#tokens++;
  }

  #readWord(script: Buffer, at: number): number {
    const [word = ''] = /^[\w$\x80-\xff]*/.exec(script.toString('latin1', at, at + 8)) ?? [];
    if (!WORDS.has(word.toLowerCase())) return -1;
    this.#note(` ${word} `);
    return at + word.length;
  }

  #readLiteral(script: Buffer, at: number): number {
    if (this.count === PARAMETERS_MAX) return -1;
    const code = script[at] ?? 0;
    if (code === CODE.quote) return this.#readText(script, at + 1);
    if (code <= 0x39) return this.#readNumber(script, at);
    if ((code | 0x20) === 0x78 && script[at + 1] === CODE.quote)
      return this.#readBlob(script, at + 2);
    const isNull = at + 4 < script.length && (script.readInt32BE(at) | 0x20202020) === 0x6e756c6c;
    return isNull ? this.#add(TYPE.null, 0, at + 4) : -1;
  }

  #readText(script: Buffer, start: number): number {
    let { bytes, length } = this;
    for (let at = start; at < script.length; at++) {
      const code = script[at] ?? 0;
      if (code === 0) return -1;
      if (code === CODE.quote && script[++at] !== CODE.quote) {
        this.length = length;
        return this.#add(TYPE.text, length, at);
      }
      if (length === bytes.length) bytes = this.#grow(script.indexOf(CODE.quote, at) - at);
      bytes[length++] = code;
    }
    return -1;
  }

  #readBlob(script: Buffer, start: number): number {
    let { bytes, length } = this;
    for (let at = start; at < script.length; at += 2) {
      if (script[at] === CODE.quote) {
        this.length = length;
        return this.#add(TYPE.blob, length, at + 1);
      }
      const byte = ((NIBBLES[script[at] ?? 0] ?? -1) << 4) | (NIBBLES[script[at + 1] ?? 0] ?? -1);
      if (byte < 0) return -1;
      if (length === bytes.length) bytes = this.#grow((script.indexOf(CODE.quote, at) - at) >> 1);
      bytes[length++] = byte;
    }
    return -1;
  }

  #readNumber(script: Buffer, start: number): number {
    const sign = script[start] === CODE.minus ? -1 : 1;
    let at = sign < 0 ? start + 1 : start;
    let value = 0;
    let digits = 0;
    let scale = 0;
    for (let code = script[at] ?? 0; ; code = script[++at] ?? 0) {
      if (code === CODE.dot && scale === 0) scale = 1;
      else if (code < 0x30 || code > 0x39) break;
      else {
        value = value * 10 + (code - 0x30);
        scale *= 10;
        digits++;
      }
    }
    if (digits === 0) return -1;
    const hasExponent = ((script[at] ?? 0) | 0x20) === 0x65;
    if (digits <= DIGITS_MAX && !hasExponent)
      return this.#add(scale === 0 ? TYPE.integer : TYPE.real, (sign * value) / (scale || 1), at);
    if (hasExponent) {
      const exponent = /^e[-+]?\d{1,4}(?!\d)/i.exec(script.toString('latin1', at, at + 8));
      if (exponent === null) return -1;
      at += exponent[0].length;
    }
    const text = script.toString('latin1', start, at);
    if (hasExponent || scale > 0) return this.#add(TYPE.real, Number(text), at);
    if (digits > 19 || BigInt.asIntN(64, BigInt(text)) !== BigInt(text)) return -1;
    this.#add(LONG_INTEGER, 0, at);
    this.longs[this.count - 1] = BigInt(text);
    return at;
  }

  #add(type: number, number: number, end: number): number {
    this.types[this.count] = type;
    this.numbers[this.count++] = number;
    return end;
  }

  /** Makes room for at least `more` bytes, when `bytes` is full. */
  #grow(more: number): Buffer {
    const larger = Buffer.allocUnsafe(this.bytes.length + Math.max(more, this.bytes.length));
    larger.set(this.bytes);
    this.bytes = larger;
    return larger;
  }
}

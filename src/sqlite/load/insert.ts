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

/** Up to this many digits are added up here. With more, V8 keeps deoptimizing the loop. */
const DIGITS_MAX = 9;

const KEPT_BYTES = 65_536;

const CODE = { quote: 0x27, open: 0x28, close: 0x29, comma: 0x2c, minus: 0x2d, dot: 0x2e } as const;
const SEMICOLON = 0x3b;

/** Parses one statement after another, and holds the last. The script must have no NUL. */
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
    const { length } = head;
    let same = 0;
    while (same < length && script[start + same] === head[same]) same++;
    const isKnown = same > 0 && same === length;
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
    for (let at = start, { length } = script; at >= 0 && at < length;) {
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
    for (let from = start; ;) {
      const end = script.indexOf(CODE.quote, from);
      if (end < 0) return -1;
      // Of a doubled quote, keep the first.
      const goesOn = script[end + 1] === CODE.quote;
      const until = goesOn ? end + 1 : end;
      this.#reserve(until - from);
      this.length += script.copy(this.bytes, this.length, from, until);
      if (!goesOn) return this.#add(TYPE.text, this.length, end + 1);
      from = end + 2;
    }
  }

  #readBlob(script: Buffer, start: number): number {
    const end = script.indexOf(CODE.quote, start);
    const bytes = (end - start) / 2;
    if (end < 0 || !Number.isInteger(bytes)) return -1;
    this.#reserve(bytes);
    // Decoding stops at the first character that is no hexadecimal digit.
    const written = this.bytes.write(script.toString('latin1', start, end), this.length, 'hex');
    this.length += written;
    return written === bytes ? this.#add(TYPE.blob, this.length, end + 1) : -1;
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
      else if (++digits <= DIGITS_MAX) {
        value = value * 10 + (code - 0x30);
        scale *= 10;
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
    const long = digits > 19 ? null : BigInt(text);
    if (long === null || BigInt.asIntN(64, long) !== long) return -1;
    this.#add(LONG_INTEGER, 0, at);
    this.longs[this.count - 1] = long;
    return at;
  }

  #add(type: number, number: number, end: number): number {
    this.types[this.count] = type;
    this.numbers[this.count++] = number;
    return end;
  }

  #reserve(more: number): void {
    if (this.length + more <= this.bytes.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.length + more, 2 * this.bytes.length));
    this.bytes.copy(larger, 0, 0, this.length);
    this.bytes = larger;
  }
}

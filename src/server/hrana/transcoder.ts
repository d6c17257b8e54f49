/**
 * Rewrites the JSON of a Hrana response as protobuf. Parsing 64 MiB of rows into objects would
 * block the node, so this works on the bytes, and can pause between any two rows.
 *
 * It relies on how our own JSON is written: there is no white space, `type` is the first member of
 * an object, and the protobuf of anything is shorter than its JSON.
 */

import { assert } from '../../base/pure/assert.ts';
import { MARK } from '../../sqlite/result/json-bytes.ts';
import { tagOf, type WIRE, writeSint64, writeVarint64 } from '../common/protobuf.ts';
import type { Field, ResponseMessage } from './protobuf-responses.ts';

/** Yields whenever other work should get a turn. */
type Steps = Generator<void, void>;

/** The amount of JSON between two pauses. It takes a few milliseconds. */
const STEP_BYTES = 524_288;

const VALUE = { null: 1, integer: 2, float: 3, text: 4, blob: 5 } as const;
const BACKSLASH = 0x5c;
const MINUS = 0x2d;
const ZERO = 0x30;
/** The first letters of `null`, `integer`, `float`, and `text` or `true`. */
const LETTER = { n: 0x6e, i: 0x69, f: 0x66, t: 0x74 } as const;

/** The length of the longest decimal that is exact as a number, also when doubled. */
const EXACT_DIGITS = 15;

/** Transcodes one response. */
export class Transcoder {
  readonly #json: Buffer;
  readonly #output: Buffer;
  #at = 0;
  #end = 0;
  #pauseAt = STEP_BYTES;

  constructor(json: Buffer) {
    this.#json = json;
    this.#output = Buffer.allocUnsafe(json.length);
  }

  /** The protobuf, once the steps have ended. */
  get output(): Uint8Array {
    assert(this.#end <= this.#output.length, () => `Protobuf of ${this.#end} bytes did not fit`);
    return this.#output.subarray(0, this.#end);
  }

  /** Transcodes each line to a message that is preceded by its length. */
  *lines(message: ResponseMessage): Steps {
    for (; this.#at < this.#json.length; this.#at++) {
      const start = ++this.#end;
      yield* this.message(message);
      this.#close(start);
      if (this.#isPauseDue()) yield;
    }
  }

  /** Transcodes an object, or its remaining members. */
  *message(message: ResponseMessage): Steps {
    while (this.#json[this.#at++] !== MARK.closeObject) {
      const key = this.#word();
      this.#at++;
      const field = message[key === 'type' ? `type:${this.#word()}` : key];
      assert(field !== undefined || key === 'type', () => `No protobuf field for "${key}"`);
      if (field === undefined) continue;
      if (field[2] !== undefined) yield* this.#list(field);
      else if (!this.#plain(field)) yield* this.#nested(field);
      if (key === 'type') return;
    }
  }

  *#list(field: Field): Steps {
    const [number, of, shape] = field;
    if (this.#json[this.#at + 1] === MARK.closeArray) this.#at++;
    for (let position = 0; this.#json[this.#at++] !== MARK.closeArray; position++) {
      if (this.#isPauseDue()) yield;
      if (this.#plain(field)) continue;
      if (shape === 'list') yield* this.#nested(field);
      else {
        const start = this.#open(number);
        this.#tag(1, 'varint').#varint(position);
        yield* this.#nested([2, of]);
        this.#close(start);
      }
    }
  }

  *#nested([number, of]: Field): Steps {
    const start = number === 0 ? null : this.#open(number);
    yield* this.message(of as ResponseMessage);
    if (start !== null) this.#close(start);
  }

  /** Transcodes a JSON value, unless it is a message. Returns whether it did. */
  #plain([number, of]: Field): boolean {
    const first = this.#json[this.#at];
    if (first === LETTER.n) this.#at += 'null'.length;
    else if (of === 'row') this.#row(number);
    else if (of === 'string') this.#string(number);
    else if (of === 'sint64') this.#sint64(number);
    else if (of === 'ignored') this.#word();
    else if (of === 'bool') this.#tag(number, 'varint').#varint(Number(this.#bare() === 'true'));
    else if (of === 'integer') {
      this.#tag(number, 'varint');
      writeVarint64(BigInt(this.#bare()), this.#put);
    } else return false;
    return true;
  }

  #row(number: number): void {
    const row = this.#open(number);
    if (this.#json[this.#at + 1] === MARK.closeArray) this.#at++;
    while (this.#json[this.#at++] !== MARK.closeArray) {
      const value = this.#open(1);
      this.#value();
      this.#close(value);
      this.#at++;
    }
    this.#close(row);
  }

  #value(): void {
    switch (this.#json[this.#at + '{"type":"'.length]) {
      case LETTER.n:
        this.#at += '{"type":"null"'.length;
        this.#tag(VALUE.null, 'delimited').#varint(0);
        return;
      case LETTER.i:
        this.#at += '{"type":"integer","value":'.length;
        this.#sint64(VALUE.integer);
        return;
      case LETTER.f:
        this.#at += '{"type":"float","value":'.length;
        this.#tag(VALUE.float, 'fixed64');
        this.#end = this.#output.writeDoubleLE(Number(this.#bare()), this.#end);
        return;
      case LETTER.t:
        this.#at += '{"type":"text","value":'.length;
        this.#string(VALUE.text);
        return;
      default: {
        this.#at += '{"type":"blob","base64":'.length;
        const start = this.#open(VALUE.blob);
        this.#end += this.#output.write(this.#word(), start, 'base64');
        this.#close(start);
      }
    }
  }

  #string(number: number): void {
    const [json, output, from] = [this.#json, this.#output, this.#at];
    const start = this.#open(number);
    let [at, end, isEscaped] = [from + 1, start, false];
    for (let byte = json[at]; byte !== MARK.quote && byte !== undefined; byte = json[++at]) {
      output[end++] = byte;
      if (byte !== BACKSLASH) continue;
      isEscaped = true;
      at++;
    }
    this.#at = at + 1;
    if (!isEscaped) this.#end = end;
    else
      this.#end += output.write(JSON.parse(json.toString('utf8', from, at + 1)) as string, start);
    this.#close(start);
  }

  #sint64(number: number): void {
    const json = this.#json;
    const isNegative = json[this.#at + 1] === MINUS;
    let [at, size] = [this.#at + (isNegative ? 2 : 1), 0];
    for (; json[at] !== MARK.quote && at < json.length; at++)
      size = size * 10 + (json[at] ?? 0) - ZERO;
    this.#tag(number, 'varint');
    if (at - this.#at > EXACT_DIGITS) {
      writeSint64(BigInt(this.#word()), this.#put);
    } else this.#varint(size * 2 - Number(isNegative));
    this.#at = at + 1;
  }

  /** Reads an ASCII string without escapes. */
  #word(): string {
    const start = this.#at + 1;
    this.#at = this.#json.indexOf(MARK.quote, start) + 1;
    assert(this.#at > start, () => `Unterminated string at byte ${start}`);
    return this.#json.toString('latin1', start, this.#at - 1);
  }

  /** Reads a number or a boolean that is the value of a member. */
  #bare(): string {
    const [json, start] = [this.#json, this.#at];
    let at = start;
    while (json[at] !== MARK.comma && json[at] !== MARK.closeObject && at < json.length) at++;
    this.#at = at;
    return json.toString('latin1', start, at);
  }

  #isPauseDue(): boolean {
    if (this.#at < this.#pauseAt) return false;
    this.#pauseAt = this.#at + STEP_BYTES;
    return true;
  }

  /** Begins a field, and reserves one byte for its length. Returns the start of its data. */
  #open(number: number): number {
    this.#tag(number, 'delimited');
    return ++this.#end;
  }

  /** Writes the length of the data from `start` on, and moves the data if that needs more room. */
  #close(start: number): void {
    const length = this.#end - start;
    let more = 0;
    for (let rest = length >>> 7; rest > 0; rest >>>= 7) more++;
    if (more > 0) this.#output.copyWithin(start + more, start, this.#end);
    this.#end = start - 1;
    this.#varint(length);
    this.#end += length;
  }

  #tag(number: number, wire: keyof typeof WIRE): this {
    this.#output[this.#end++] = tagOf(number, wire);
    return this;
  }

  readonly #put = (byte: number): void => {
    this.#output[this.#end++] = byte;
  };

  #varint(value: number): void {
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128))
      this.#output[this.#end++] = (rest % 128) | 128;
    this.#output[this.#end++] = rest;
  }
}

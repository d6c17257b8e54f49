/**
 * Encodes results exactly as rqlite's HTTP API does. Key order, type names, and the formats of
 * numbers and text are the same. Like rqlite, it omits optional fields that are zero or empty.
 * Unlike rqlite, it returns a value as stored if it cannot be converted to its column's type.
 */

import { assert } from '../../base/pure/assert.ts';
import { decodeText, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { encodeReplyFailure, replyFailure } from './failure.ts';
import type { ResultFormat } from './format.ts';
import { isUtf8, JsonBytes, MARK } from './json-bytes.ts';
import { namesOfCode } from './result-codes.ts';
import { type RowSource, TYPE } from './row-source.ts';
import type {
  ChangesResult,
  Description,
  ResultColumn,
  RowsWriter,
  StatementFailure,
} from './rows-writer.ts';
import { type ColumnKind, type Shape, shapeOf } from './rqlite-shape.ts';
import { timeOfInteger, timeOfText } from './time.ts';

/** The start of the error that rqlite returns, instead of any results, if a value is infinite. */
const INFINITY =
  'json: error calling MarshalJSON for type *http.DBResults: json: unsupported value: ';

/** Type names for columns without a declared type, indexed by SQLite's type code. */
const TYPE_NAMES: readonly Uint8Array[] = ['', '"integer"', '"real"', '"text"', '"blob"', '""'].map(
  encodeText,
);

const LAST_INSERT_ID = encodeText('"last_insert_id":');
const ROWS_AFFECTED = encodeText('"rows_affected":');

/** Writes rqlite's JSON. */
export class RqliteWriter implements RowsWriter {
  readonly #format: ResultFormat;
  readonly #json = new JsonBytes();
  /** An error that fails the whole reply, and the output length at which it occurred. */
  #failure: { readonly message: string; readonly length: number } | null = null;
  /** The column metadata of the result that is being written, or null between results. */
  #open: Shape | null = null;
  /** The output offset just after the opening brace of the current result. */
  #members = 0;
  /** The number of rows written to the current result. */
  #rows = 0;

  constructor(format: ResultFormat) {
    this.#format = format;
  }

  get length(): number {
    return this.#json.length;
  }

  changes({ lastInsertId, rowsAffected, seconds, warning }: ChangesResult): void {
    const json = this.#json;
    this.#begin();
    if (lastInsertId !== 0n) {
      const id = Number(lastInsertId);
      json.raw(LAST_INSERT_ID);
      if (this.#format.integerTexts) this.#quoted(String(lastInsertId));
      else if (Number.isSafeInteger(id)) json.integer(id);
      else json.ascii(String(lastInsertId));
    }
    if (rowsAffected !== 0) {
      if (lastInsertId !== 0n) json.mark(MARK.comma);
      json.raw(ROWS_AFFECTED);
      json.integer(rowsAffected);
    }
    this.#time(seconds);
    this.#warn(warning);
    if (this.#format.associative) this.#member('"rows":null');
    json.mark(MARK.closeObject);
  }

  open(columns: readonly ResultColumn[]): void {
    this.#begin();
    this.#open = shapeOf(columns, this.#format.qualifiedColumns);
    this.#rows = 0;
  }

  row(source: RowSource): void {
    const shape = this.#open;
    assert(shape !== null, () => 'Cannot add a row: no result is open');
    if (this.#rows++ === 0) this.#head(shape, source);
    else this.#json.mark(MARK.comma);
    if (this.#format.associative) this.#object(shape, source);
    else this.#array(shape, source);
  }

  close({ seconds, warning }: ChangesResult): void {
    const shape = this.#open;
    assert(shape !== null, () => 'Cannot end the result: no result is open');
    this.#open = null;
    if (this.#rows === 0) this.#head(shape, null);
    if (this.#rows > 0 || this.#format.associative) this.#json.mark(MARK.closeArray);
    this.#time(seconds);
    this.#warn(warning);
    this.#json.mark(MARK.closeObject);
  }

  error({ message, code }: StatementFailure, fromRead: boolean): void {
    this.#begin();
    if (fromRead && this.#format.associative) this.#json.ascii('"rows":[],');
    this.#json.ascii('"error":');
    this.#json.string(message);
    if (this.#format.errorCodes && code !== null) {
      const { primary, extended } = namesOfCode(code);
      this.#json.ascii(`,"code":"${primary}","extended_code":"${extended}"`);
    }
    this.#json.mark(MARK.closeObject);
  }

  /** Writes a statement's metadata, such as its parameters and columns. rqlite lacks this. */
  describe(description: Description): void {
    this.#separate();
    this.#json.raw(encodeText(JSON.stringify(description)));
  }

  /** Writes the result of a skipped statement. rqlite's API has no equivalent. */
  skipped(): void {
    this.#separate();
    this.#json.ascii('null');
  }

  rewind(length: number): void {
    this.#open = null;
    this.#json.cut(length);
    if (this.#failure !== null && this.#failure.length >= length) this.#failure = null;
  }

  resume(results: Uint8Array): void {
    assert(this.length === 0, () => `resume() needs an empty writer, found ${this.length} bytes`);
    const message = replyFailure(results);
    if (message === null) this.#json.raw(results);
    // `results` holds an error instead of rows. Record the error at output position -1, because
    // `rewind(n)` discards any error at position n or later, and this one must never be discarded.
    else this.#failure = { message, length: -1 };
  }

  finish(): Uint8Array {
    assert(this.#open === null, () => 'Cannot finish the response: a result is still open');
    const results = this.#json.finish();
    return this.#failure === null ? results : encodeReplyFailure(this.#failure.message);
  }

  #separate(): void {
    assert(this.#open === null, () => 'Cannot begin a result: the previous one is still open');
    if (this.#json.length > 0) this.#json.mark(MARK.comma);
  }

  #begin(): void {
    this.#separate();
    this.#json.mark(MARK.openObject);
    this.#members = this.#json.length;
  }

  #member(text: string): void {
    if (this.#json.length > this.#members) this.#json.mark(MARK.comma);
    this.#json.ascii(text);
  }

  #warn(warning: string | undefined): void {
    if (warning === undefined) return;
    this.#member('"warning":');
    this.#json.string(warning);
  }

  #time(seconds: number): void {
    if (!this.#format.timings || seconds <= 0) return;
    this.#member('"time":');
    this.#json.real(seconds);
  }

  /**
   * Writes the column names and types that precede the rows. A column without a declared type gets
   * the type of its value in the row `first`.
   */
  #head(shape: Shape, first: RowSource | null): void {
    const json = this.#json;
    if (!this.#format.associative) {
      if (shape.types.length === 0) return;
      json.raw(shape.head);
      for (let at = 0; at < shape.types.length; at++) {
        if (at > 0) json.mark(MARK.comma);
        json.raw(shape.types[at] ?? typeOfValue(first, at));
      }
      json.ascii(first === null ? ']' : '],"values":[');
      return;
    }
    if (shape.types.length > 0) {
      json.ascii('"types":');
      this.#keyed(shape, (at) => {
        json.raw(shape.types[at] ?? typeOfValue(first, at));
      });
      json.mark(MARK.comma);
    }
    json.ascii('"rows":[');
  }

  #array({ kinds }: Shape, source: RowSource): void {
    const json = this.#json;
    json.mark(MARK.openArray);
    for (let at = 0; at < kinds.length; at++) {
      if (at > 0) json.mark(MARK.comma);
      this.#value(source, at, kinds[at] ?? 'plain');
    }
    json.mark(MARK.closeArray);
  }

  #object(shape: Shape, source: RowSource): void {
    this.#keyed(shape, (at) => {
      this.#value(source, at, shape.kinds[at] ?? 'plain');
    });
  }

  /** Writes an object with one member per column. */
  #keyed({ keys }: Shape, write: (column: number) => void): void {
    const json = this.#json;
    json.mark(MARK.openObject);
    const start = json.length;
    for (const key of keys) {
      if (json.length > start) json.mark(MARK.comma);
      json.raw(key.json);
      write(key.column);
    }
    json.mark(MARK.closeObject);
  }

  #value(source: RowSource, at: number, kind: ColumnKind): void {
    const json = this.#json;
    switch (source.typeOf(at)) {
      case TYPE.integer:
        this.#integer(source, at, kind);
        return;
      case TYPE.real:
        this.#real(source.real(at));
        return;
      case TYPE.text: {
        source.locate(at);
        const time = kind === 'time' ? timeOfText(textOf(source)) : null;
        if (time === null) json.text(source.bytes, source.start, source.length);
        else this.#quoted(time);
        return;
      }
      case TYPE.blob:
        source.locate(at);
        if (kind === 'text' && isUtf8(source.bytes, source.start, source.length))
          json.text(source.bytes, source.start, source.length);
        else if (this.#format.blobArrays) json.byteArray(source.bytes, source.start, source.length);
        else json.base64(source.bytes, source.start, source.length);
        return;
      default:
        json.ascii('null');
    }
  }

  #integer(source: RowSource, at: number, kind: ColumnKind): void {
    const value = source.integer(at);
    if (kind === 'boolean') {
      this.#json.ascii(value > 0 ? 'true' : 'false');
      return;
    }
    const time = kind === 'time' ? timeOfInteger(value) : null;
    if (time !== null) this.#quoted(time);
    else if (this.#format.integerTexts) this.#quoted(source.integerText(at));
    else if (Number.isSafeInteger(value)) this.#json.integer(value);
    else this.#json.ascii(source.integerText(at));
  }

  #real(value: number): void {
    if (Number.isFinite(value)) {
      this.#json.real(value);
      return;
    }
    const message = `${INFINITY}${value > 0 ? '+Inf' : '-Inf'}`;
    this.#failure ??= { message, length: this.#json.length };
  }

  #quoted(ascii: string): void {
    this.#json.mark(MARK.quote);
    this.#json.ascii(ascii);
    this.#json.mark(MARK.quote);
  }
}

/** Infers a column's type name from the first row. The name is empty for NULL or no row. */
function typeOfValue(first: RowSource | null, column: number): Uint8Array {
  return TYPE_NAMES[first === null ? TYPE.null : first.typeOf(column)] ?? NO_BYTES;
}

function textOf({ bytes, start, length }: RowSource): string {
  return decodeText(bytes.subarray(start, start + length));
}

import { encodeText } from '../../base/pure/bytes.ts';
import { Recent } from '../../base/pure/recent.ts';
import type { ResultColumn } from './rows-writer.ts';

/** How a column's values are converted to JSON. It depends on the declared type of the column. */
export type ColumnKind = 'plain' | 'boolean' | 'time' | 'text';

/** The JSON key of one column, used when rows are encoded as objects. */
export interface Key {
  readonly column: number;
  /** The encoded key: `"name":`. */
  readonly json: Uint8Array;
}

/** Statements that differ only in their literals share a shape, which then stays in the cache. */
const byText = new Recent<Shape>(64);
const SHARED_LENGTH_MAX = 4096;

const shapes = new WeakMap<readonly ResultColumn[], Shape>();
const qualifiedShapes = new WeakMap<readonly ResultColumn[], Shape>();

/**
 * Returns the pre-encoded metadata of `columns`, from a cache if possible. If `isQualified` is
 * true, each column name is prefixed with its table name.
 */
export function shapeOf(columns: readonly ResultColumn[], isQualified: boolean): Shape {
  const known = isQualified ? qualifiedShapes : shapes;
  let shape = known.get(columns);
  if (shape === undefined) {
    const named = isQualified ? columns.map(qualified) : columns;
    const text = JSON.stringify(named);
    shape = byText.get(text) ?? new Shape(named);
    if (text.length <= SHARED_LENGTH_MAX) byText.set(text, shape);
    known.set(columns, shape);
  }
  return shape;
}

function qualified({ name, type, table }: ResultColumn): ResultColumn {
  return { name: table === null ? name : `${table}.${name}`, type, table };
}

/** Pre-encoded column metadata, computed at most once per prepared statement. */
export class Shape {
  readonly kinds: readonly ColumnKind[];
  /** The encoded start of a result: `"columns":[…],"types":[`. */
  readonly head: Uint8Array;
  /**
   * The declared type of each column as a lowercase JSON string. An entry is null if the column has
   * no declared type, in which case the type is inferred from the first row.
   */
  readonly types: readonly (Uint8Array | null)[];
  readonly #columns: readonly ResultColumn[];
  #keys: readonly Key[] | null = null;

  constructor(columns: readonly ResultColumn[]) {
    const types = columns.map(({ type }) => (type ?? '').toLowerCase());
    const names = columns.map(({ name }) => jsonText(name));
    this.kinds = types.map(kindOf);
    this.head = encodeText(`"columns":[${names.join(',')}],"types":[`);
    this.types = types.map((type) => (type === '' ? null : encodeText(jsonText(type))));
    this.#columns = columns;
  }

  /**
   * The JSON keys for rows that are encoded as objects, sorted by name. If several columns have the
   * same name, only the last one is included.
   */
  get keys(): readonly Key[] {
    if (this.#keys !== null) return this.#keys;
    const places = new Map(this.#columns.map(({ name }, column) => [name, column]));
    const sorted = [...places].sort(([one], [two]) => (one < two ? -1 : 1));
    this.#keys = sorted.map(([name, column]) => ({
      column,
      json: encodeText(`${jsonText(name)}:`),
    }));
    return this.#keys;
  }
}

/** Classifies a declared type by its exact text, as go-sqlite3 and rqlite do. */
function kindOf(type: string): ColumnKind {
  if (type === 'boolean') return 'boolean';
  if (type === 'date' || type === 'datetime' || type === 'timestamp') return 'time';
  const isText =
    type === 'text' ||
    type === 'json' ||
    /^(?:varchar|varying character|nchar|native character|nvarchar|clob)/.test(type);
  return isText ? 'text' : 'plain';
}

/** Encodes `text` as a JSON string, and also escapes `<`, `>`, `&`, U+2028 and U+2029. */
function jsonText(text: string): string {
  return JSON.stringify(text).replaceAll(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

import { foldName } from '../../base/pure/text.ts';
import { textLiteral } from '../../sqlite/text/quote.ts';
import { isBlob } from './csv-types.ts';
import { type JsonObject, jsonObjects } from './json-objects.ts';
import { columnsOf, uniqueNames } from './names.ts';
import { storageOf } from './numbers.ts';
import {
  type Column,
  COLUMNS_MAX,
  type Field,
  type Reading,
  refused,
  type Row,
  shown,
  type Source,
} from './terms.ts';

type Storage = ReturnType<typeof storageOf>;

/** Reads a whole file of JSON objects. `columns` is empty for a new table. */
export async function readJson(text: Source<string>, columns: readonly Column[]): Promise<Reading> {
  const keys: string[] = [];
  const places = new Map<string, number>();
  const placeOf = (key: string, line: number): number => {
    const known = places.get(key) ?? places.get(foldName(key));
    if (known !== undefined) return known;
    if (keys.push(key) > COLUMNS_MAX)
      throw refused(`with line ${line}, it has more than ${COLUMNS_MAX} different keys`);
    places.set(key, keys.length - 1).set(foldName(key), keys.length - 1);
    return keys.length - 1;
  };
  const rowOf = ({ line, members }: JsonObject): Row => {
    const cells: (string | undefined)[] = [];
    for (const [key, json] of members) {
      const at = placeOf(key, line);
      if (cells[at] !== undefined) throw refused(`line ${line} has the key ${shown(key)} twice`);
      if (json.startsWith('"') && json.includes('\\u') && !stringOf(json).isWellFormed())
        throw refused(`on line ${line}, ${shown(key)} has half of a UTF-16 surrogate pair`);
      cells[at] = json;
    }
    return { line, cells };
  };
  async function* rows(): AsyncGenerator<readonly Row[]> {
    for await (const objects of jsonObjects(text())) yield objects.map(rowOf);
  }
  const storages: Set<Storage>[] = [];
  let rowCount = 0;
  for await (const group of rows()) {
    rowCount += group.length;
    for (const { cells } of group)
      cells.forEach((json = 'null', at) => {
        if (json !== 'null') (storages[at] ??= new Set()).add(storageOfJson(json));
      });
  }
  const notes: string[] = [];
  const targets = columns.length === 0 ? [] : columnsOf(keys, columns, notes);
  const names = uniqueNames(keys.map((key) => key.replaceAll('\0', '')));
  const fields = names.flatMap((name, at): Field[] => {
    const column = targets[at];
    if (column === null) return [];
    const type = column?.type ?? typeOf(storages[at] ?? new Set());
    return [{ at, name: column?.name ?? name, type, literalOf: (json) => literalOf(json, type) }];
  });
  return { kind: 'JSON', fields, rowCount, notes, rows };
}

function storageOfJson(json: string): Storage {
  if (json === 'true' || json === 'false') return 'integer';
  if (/^["[{]/.test(json)) return 'text';
  return /[.e]/i.test(json) ? 'real' : storageOf(json);
}

/** A column with mixed values gets no type, so that each value keeps its own. */
function typeOf(storages: ReadonlySet<Storage>): string {
  const are = (...allowed: Storage[]): boolean =>
    [...storages].every((one) => allowed.includes(one));
  if (are('text')) return 'TEXT';
  if (are('integer', 'long')) return 'INTEGER';
  return are('integer', 'real') ? 'REAL' : '';
}

function literalOf(json: string, type: string): string {
  if (json === 'null') return 'NULL';
  if (json === 'true' || json === 'false') return json === 'true' ? '1' : '0';
  if (storageOfJson(json) !== 'text') return json;
  const text = json.startsWith('"') ? stringOf(json) : json;
  return type === 'BLOB' && isBlob(text) ? text : textLiteral(text);
}

function stringOf(json: string): string {
  return JSON.parse(json) as string;
}

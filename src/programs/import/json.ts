import { textLiteral } from '../../sqlite/text/quote.ts';
import { affinityOf, VectorColumn, wantedBy } from './declared.ts';
import { type KeyGroup, Keys } from './json-keys.ts';
import { jsonObjects, textOfJson } from './json-objects.ts';
import { columnNamed, columnsOf, uniqueNames } from './names.ts';
import { isRounded, isShortInteger, SHORT_FRACTION, storageOf } from './numbers.ts';
import { isBlob } from './spelling.ts';
import {
  type Column,
  type Example,
  exampleOf,
  type Field,
  type ImportOptions,
  type Reading,
  refused,
  type Row,
  shown,
  type Source,
} from './terms.ts';

/** `rounded` is a REAL with more digits than it keeps, and `huge` an integer beyond 64 bits. */
type Storage = 'integer' | 'long' | 'huge' | 'real' | 'rounded' | 'text' | 'blob';

/** The first value of each kind that a key has. */
type Kinds = Map<Storage, Example>;

/** Reads a whole file of JSON objects. `columns` is empty for a new table. */
export async function readJson(
  text: Source<string>,
  { isExact }: ImportOptions,
  columns: readonly Column[],
): Promise<Reading> {
  const keys = new Keys();
  const kinds: Kinds[] = [];
  let rowCount = 0;
  for await (const objects of jsonObjects(text())) {
    rowCount += objects.length;
    for (const object of objects)
      keys.cellsOf(object).forEach((json = 'null', at) => {
        if (json !== 'null') see(json, object.line, (kinds[at] ??= new Map()));
      });
  }
  const notes: string[] = [];
  const groups = keys.groups(notes);
  async function* rows(): AsyncGenerator<readonly Row[]> {
    for await (const objects of jsonObjects(text()))
      yield objects.map((object) => rowOf(object.line, keys.cellsOf(object), groups));
  }
  const names = uniqueNames(groups.map(({ key }) => key.replaceAll('\0', '')));
  const known = names.map((name, at) => {
    const { key = name, isRepeated = true } = groups[at] ?? {};
    return !isRepeated && columnNamed(key, columns) !== undefined ? key : name;
  });
  const targets = columns.length === 0 ? [] : columnsOf(known, columns, notes);
  const vectors = groups.map((_, at) => (isExact ? null : VectorColumn.of(targets[at])));
  const fields = groups.flatMap(({ places }, at): Field[] => {
    const column = targets[at];
    if (column === null) return [];
    const all: Kinds = new Map(places.flatMap((place) => [...(kinds[place] ?? [])]));
    const name = column?.name ?? names[at] ?? '';
    const type = column?.type ?? typeOf(all, isExact);
    if (!isExact) notes.push(...notesOf(name, all, column ?? null));
    const vector = vectors[at] ?? null;
    const isText = affinityOf(type) === 'text';
    return [{ at, name, type, literalOf: (json) => literalOf(json, isText, vector) }];
  });
  if (vectors.some((vector) => vector !== null)) await checkVectors(rows, vectors);
  notes.push(...vectors.flatMap((vector) => vector?.notes() ?? []));
  return { kind: 'JSON', fields, rowCount, notes, rows };
}

function see(json: string, line: number, kinds: Kinds): void {
  if (json.startsWith('"') && json.includes('\\u') && !textOfJson(json).isWellFormed())
    throw refused(`on line ${line}, ${shown(json)} has half of a UTF-16 surrogate pair`);
  const storage = storageOfJson(json);
  if (!kinds.has(storage)) kinds.set(storage, exampleOf(textOfJson(json), line));
}

function rowOf(line: number, all: Row['cells'], groups: readonly KeyGroup[]): Row {
  const cells = groups.map(({ places }) => {
    const at = places.find((place) => all[place] !== undefined);
    return at === undefined ? undefined : all[at];
  });
  return { line, cells, quoted: [] };
}

async function checkVectors(
  rows: Source<readonly Row[]>,
  vectors: readonly (VectorColumn | null)[],
): Promise<void> {
  for await (const group of rows())
    for (const { cells, line } of group)
      cells.forEach((json = 'null', at) => {
        if (json !== 'null')
          vectors[at]?.check(textOfJson(json), storageOfJson(json) === 'text', line);
      });
}

function storageOfJson(json: string): Storage {
  if (json === 'true' || json === 'false') return 'integer';
  if (json.startsWith('"')) return isBlob(json.slice(1, -1)) ? 'blob' : 'text';
  if (isShortInteger(json)) return 'integer';
  if (SHORT_FRACTION['.'].test(json)) return 'real';
  if (/^[[{]/.test(json)) return 'text';
  // Our exports spell infinity so.
  if (/^-?9e999$/.test(json)) return 'real';
  if (/[.e]/i.test(json)) return isRounded(json, true) ? 'rounded' : 'real';
  const storage = storageOf(json);
  return storage === 'text' ? 'huge' : storage;
}

/** A column with mixed values gets no type, so that each value keeps its own. */
function typeOf(kinds: Kinds, isExact: boolean): string {
  const are = (...allowed: Storage[]): boolean =>
    [...kinds.keys()].every((one) => allowed.includes(one));
  if (are('text', 'huge')) return 'TEXT';
  if (are('integer', 'long')) return 'INTEGER';
  if (are('blob')) return 'BLOB';
  return are('real', 'rounded') || (!isExact && are('integer', 'real', 'rounded')) ? 'REAL' : '';
}

function notesOf(name: string, kinds: Kinds, column: Column | null): readonly string[] {
  const wants = wantedBy(column);
  const affinity = affinityOf(column?.type ?? '');
  const lossy: Storage[] = affinity === 'text' ? [] : ['rounded'];
  if (wants === 'number') lossy.push('huge');
  if (affinity === 'real') lossy.push('long');
  const rounded = lossy.map((storage) => kinds.get(storage)).find(Boolean);
  const blob = wants === 'blob' ? undefined : kinds.get('blob');
  return [
    ...(rounded === undefined ? [] : [`In ${shown(name)}, ${rounded} is rounded.`]),
    ...(blob === undefined ? [] : [`In ${shown(name)}, ${blob} is a blob.`]),
  ];
}

/** A column of text gets a number as it is written, where SQLite would round it. */
function literalOf(json: string, isText: boolean, vector: VectorColumn | null): string {
  if (json === 'null') return 'NULL';
  if (vector !== null) return vector.literalOf(textOfJson(json)) ?? 'NULL';
  if (json === 'true' || json === 'false') return json === 'true' ? '1' : '0';
  const storage = storageOfJson(json);
  if (storage === 'blob') return textOfJson(json);
  return isText || storage === 'text' || storage === 'huge' ? textLiteral(textOfJson(json)) : json;
}

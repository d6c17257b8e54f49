/** Turns the names in a file into columns. */

import { foldName } from '../../base/pure/text.ts';
import { type Column, refused, shown } from './terms.ts';

/** Gives an empty or repeated name its position, as in `column_3` and `name_2`. */
export function uniqueNames(names: readonly string[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const name of names.map(foldName)) counts.set(name, (counts.get(name) ?? 0) + 1);
  return names.map((name, at) => {
    if (name !== '' && counts.get(foldName(name)) === 1) return name;
    let unique = `${name || 'column'}_${at + 1}`;
    while (counts.has(foldName(unique))) unique += '_';
    counts.set(foldName(unique), 1);
    return unique;
  });
}

/** Finds a column by name. Case, spaces and underscores matter only to tell two columns apart. */
export function columnNamed(name: string, columns: readonly Column[]): Column | undefined {
  const exact = columns.find((column) => foldName(column.name) === foldName(name));
  if (exact !== undefined) return exact;
  const key = looseKeyOf(name);
  const alike = columns.filter((column) => looseKeyOf(column.name) === key);
  return alike.length === 1 ? alike[0] : undefined;
}

/**
 * Returns the column of each name. A generated column is left out, with a note.
 *
 * @throws {QuorliteError} if a name matches no column, or two names match one
 */
export function columnsOf(
  names: readonly (string | null)[],
  columns: readonly Column[],
  notes: string[],
): readonly (Column | null)[] {
  const taken = new Set<Column>();
  return names.map((name) => {
    if (name === null) return null;
    const column = columnNamed(name, columns);
    if (column === undefined) {
      const known = columns.map((one) => one.name).join(', ');
      throw refused(`the table has no column ${shown(name)}, only ${known}. Add or rename it`);
    }
    if (taken.has(column)) throw refused(`the file names the column ${shown(column.name)} twice`);
    taken.add(column);
    if (column.isGenerated) notes.push(`Skipped ${shown(name)}, which the table generates.`);
    return column.isGenerated ? null : column;
  });
}

function looseKeyOf(name: string): string {
  return name.normalize('NFKC').toLowerCase().replaceAll(/[\s_]/g, '');
}

/** Turns the keys of JSON objects into the names of columns. */

import { foldName } from '../../base/pure/text.ts';
import type { JsonObject } from './json-objects.ts';
import { COLUMNS_MAX, refused, shown } from './terms.ts';

/** The keys that make one column, by their positions in `Keys`. */
export interface KeyGroup {
  readonly key: string;
  readonly places: readonly number[];
  /** Whether other groups have this key too, in any case. */
  readonly isRepeated: boolean;
}

/** Gives each spelling of a key a position, and another for each repetition in one object. */
export class Keys {
  readonly #keys: string[] = [];
  readonly #folded: string[] = [];
  readonly #places = new Map<string, number[]>();
  /** The keys, in lower case, that have more than one position. */
  readonly #varied = new Set<string>();
  /** Those that one object has more than once, and its line. */
  readonly #repeated = new Map<string, number>();

  /** Returns the JSON of each member at its position. @throws {QuorliteError} for too many keys */
  cellsOf({ line, members }: JsonObject): (string | undefined)[] {
    const cells: (string | undefined)[] = [];
    for (const [key, json] of members) {
      const free = this.#places.get(key)?.find((at) => cells[at] === undefined);
      cells[free ?? this.#add(key, line)] = json;
    }
    if (this.#varied.size > 0) this.#findRepeated(cells, line);
    return cells;
  }

  /** Keys that differ only in case make one column, unless an object has both. */
  groups(notes: string[]): readonly KeyGroup[] {
    const groups = new Map<string | number, KeyGroup>();
    for (const [at, key] of this.#keys.entries()) {
      const folded = foldName(key);
      const isRepeated = this.#repeated.has(folded);
      const id = isRepeated ? at : folded;
      const known = groups.get(id);
      if (known !== undefined)
        notes.push(`The keys ${shown(known.key)} and ${shown(key)} are one column.`);
      groups.set(id, {
        key: known?.key ?? key,
        places: [...(known?.places ?? []), at],
        isRepeated,
      });
    }
    for (const [key, line] of this.#repeated)
      notes.push(`Line ${line} repeats the key ${shown(key)}. Each is a column, with a number.`);
    return [...groups.values()];
  }

  #add(key: string, line: number): number {
    const at = this.#keys.length;
    if (at === COLUMNS_MAX)
      throw refused(`with line ${line}, it has more than ${COLUMNS_MAX} different keys`);
    const folded = foldName(key);
    if (this.#folded.includes(folded)) this.#varied.add(folded);
    this.#keys.push(key);
    this.#folded.push(folded);
    this.#places.set(key, [...(this.#places.get(key) ?? []), at]);
    return at;
  }

  #findRepeated(cells: readonly (string | undefined)[], line: number): void {
    const seen = new Set<string>();
    for (const [at, folded] of this.#folded.entries()) {
      if (cells[at] === undefined || this.#repeated.has(folded)) continue;
      if (seen.has(folded)) this.#repeated.set(folded, line);
      seen.add(folded);
    }
  }
}

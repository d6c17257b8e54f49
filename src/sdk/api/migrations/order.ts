/** Sorts migrations, and finds signs that their author meant another order. */

import { must } from '../../../base/pure/assert.ts';
import { compareVersions, type MigrationName } from './file-name.ts';

/** What decides the place of a file. */
interface OrderedFile extends MigrationName {
  readonly name: string;
  readonly text: string;
}

/** Flyway's versioned and repeatable migrations. */
const FLYWAY_NAME = /^(?:V(\d+(?:[._]\d+)*)|R)__/;

/** How yoyo names the migrations that must run first. */
const DEPENDS = /^--[ \t]*depends:(.*)/gm;

/** The same in Sqitch, where it is only a remark. */
const REQUIRES = /^--[ \t]*requires:(.*)/gm;

/**
 * Sorts by name, with numbers compared by their value. Among themselves, Flyway's files get
 * Flyway's order: `V1__`, `V1.1__`, `R__`.
 */
export function sortMigrations<File extends OrderedFile>(files: readonly File[]): File[] {
  const isFlyway = ({ name }: File): boolean => FLYWAY_NAME.test(name);
  const flyway = files.filter(isFlyway).sort(byKey(flywayKeyOf));
  return files
    .toSorted(byKey(sortKeyOf))
    .map((file) =>
      isFlyway(file) ? must(flyway.shift(), () => `No place for ${file.name}`) : file,
    );
}

/** Returns a file of `later` that `file` declares as its dependency. */
export function dependencyOf(
  file: OrderedFile,
  later: readonly OrderedFile[],
): OrderedFile | undefined {
  const needed = namesAfter(DEPENDS, file);
  return later.find(({ stem }) => needed.includes(stem));
}

/** Returns why the order of `pending` may not be the intended one, or null. */
export function disorderOf(pending: readonly OrderedFile[]): string | null {
  for (const [at, file] of pending.entries()) {
    const needed = namesAfter(REQUIRES, file);
    const earlier = pending
      .slice(at + 1)
      .find((later) => needed.includes(later.stem) || belongsBefore(later, file));
    if (earlier !== undefined)
      return `${file.name} sorts before ${earlier.name}, but seems meant to run after it`;
  }
  return null;
}

/** Returns why only the alphabet decides when `file` runs among numbered files, or null. */
export function doubtOf(file: OrderedFile, files: readonly OrderedFile[]): string | null {
  const numbered = files.filter((other) => other !== file && other.version.length > 0);
  if (file.version.length === 0) return numbered.length > 0 ? `${file.name} has no number` : null;
  const peer = numbered.find((one) => one.series === file.series && !compareVersions(file, one));
  return peer === undefined ? null : `${file.name} has the same number as ${peer.name}`;
}

function byKey(keyOf: (name: string) => string): (one: OrderedFile, other: OrderedFile) => number {
  return (one, other) => (keyOf(one.name) < keyOf(other.name) ? -1 : 1);
}

/** Pads numbers to the longest name that a file can have. The name itself breaks a tie. */
function sortKeyOf(name: string): string {
  return `${name.replaceAll(/\d+/g, (digits) => digits.padStart(255, '0'))}\0${name}`;
}

/** A space sorts before the dot of a longer version, and `R` after all digits. */
function flywayKeyOf(name: string): string {
  const version = FLYWAY_NAME.exec(name)?.[1];
  return sortKeyOf(version === undefined ? name : `${version.replaceAll('_', '.')} ${name}`);
}

function namesAfter(label: RegExp, { text }: OrderedFile): string[] {
  return [...text.matchAll(label)].flatMap(([, names]) => String(names).split(/[\s,]+/));
}

function belongsBefore(file: OrderedFile, other: OrderedFile): boolean {
  if (file.version.length === 0) return false;
  return file.series === other.series && compareVersions(file, other) < 0;
}

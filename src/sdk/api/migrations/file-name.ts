/** What the name of a migration says about its place. */
export interface MigrationName {
  /** The name without `.sql`. */
  readonly stem: string;
  /** The text before the version. Only the versions of one series have an order. */
  readonly series: string;
  /** The parts of the version: 1 and 2 for `V1.2__fix.sql`. Empty if the name has none. */
  readonly version: readonly bigint[];
}

/** A prefix, then numbers with separators or ISO's T, and perhaps one letter, as in `3b_fix`. */
const VERSION = /^([a-z]*|\D*[-_. ]v?)(\d+(?:[-_.t]\d+(?=t\d|[^a-z\d]|$))*)([a-z](?![a-z\d]))?/i;

/** Flyway and refinery put the kind of a file before its version. */
const KIND = /^(?:v\d|[ub][\d._]+__)/i;

/** Splits the name of a file or folder. */
export function parseMigrationName(name: string): MigrationName {
  const stem = name.replace(/\.sql$/i, '');
  const [, prefix = '', numbers = '', letter] = VERSION.exec(stem) ?? [];
  const series = KIND.test(stem) ? '' : prefix.toLowerCase();
  const version = (numbers.match(/\d+/g) ?? []).flatMap(splitTimestamp).map(BigInt);
  if (letter !== undefined) version.push(BigInt(parseInt(letter, 36)));
  return { stem, series, version };
}

/** Negative if `one` is the earlier version, and 0 if they are equal. */
export function compareVersions(one: MigrationName, other: MigrationName): number {
  for (const [at, part] of one.version.entries()) {
    const otherPart = other.version[at];
    if (otherPart === undefined) return 1;
    if (part !== otherPart) return Number(part - otherPart);
  }
  return one.version.length - other.version.length;
}

/** Separates the day from the time, so that timestamps of different precision can be compared. */
function splitTimestamp(digits: string): string[] {
  if (!/^20\d\d[01]\d[0-3]\d{5,}$/.test(digits)) return [digits];
  return [digits.slice(0, 8), digits.slice(8).padEnd(9, '0')];
}

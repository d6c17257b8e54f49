/**
 * The versions of an application, in the order of semver.org, but with any count of numbers. The
 * commits that `git describe` counts follow their tag.
 */

import { must } from './assert.ts';

const VERSION = /^v?(\d+(?:\.\d+)*)(?:-([\w.:-]+))?(?:\+[\w.-]+)?$/;

/** What `git describe` adds to a tag: the commits since, a hash, and the state of the tree. */
const DESCRIBED = /(?:-(\d+)-g[\da-f]{4,})?(?:-dirty|-broken)?$/;

/** A version is stored in the catalog, and shown in tables. */
const LENGTH_MAX = 100;

/** What a version looks like, for error messages. */
export const VERSION_FORM: string =
  'a version that has an order, such as 42, 1.4.0 or 2.0.0-rc.1, ' +
  `of at most ${LENGTH_MAX} characters`;

/** Whether `text` has a place in the order. */
export function isVersion(text: string): boolean {
  return text.length <= LENGTH_MAX && VERSION.test(text);
}

/** Whether `version` comes before `other`. No version comes before every version. */
export function isOlder(version: string | null, other: string | null): boolean {
  if (other === null) return false;
  if (version === null) return true;
  const own = partsOf(version);
  const others = partsOf(other);
  const order = compareLists(own.release, others.release) || comparePrereleases(own, others);
  return order === 0 ? own.commits < others.commits : order < 0;
}

/** A start that the version guard refuses. */
export interface RefusedVersion {
  readonly version: string | null;
  readonly required: string;
  /** What takes the options for the version. */
  readonly starter: 'this node' | 'this command';
  /** The command that allows the older version. */
  readonly wayBack: string;
}

/** Returns the cause and the remedies. */
export function versionRefusal({ version, required, starter, wayBack }: RefusedVersion): string {
  const own = version === null ? 'an application without a version' : `version ${version}`;
  const remedy =
    version === null
      ? `Give ${starter} --app-version-file or --app-version`
      : 'Deploy that version';
  return `Cannot start ${own} after version ${required}. ${remedy}. To go back, run ${wayBack}`;
}

interface VersionParts {
  readonly release: readonly string[];
  readonly prerelease: readonly string[] | null;
  readonly commits: bigint;
}

function partsOf(version: string): VersionParts {
  const tag = version.replace(DESCRIBED, '');
  // A version such as `1+-dirty` has no tag before its suffix.
  const found = VERSION.exec(tag) ?? VERSION.exec(version);
  const [, release = '', prerelease] = must(found, () => `No version: ${version}`);
  return {
    release: release.replace(/(\.0+)+$/, '').split('.'),
    prerelease: prerelease?.match(/\d+|[a-z]+/gi) ?? null,
    commits: BigInt(DESCRIBED.exec(version)?.[1] ?? 0),
  };
}

function comparePrereleases(
  { prerelease: left }: VersionParts,
  { prerelease: right }: VersionParts,
): number {
  if (left === null || right === null) return Number(left === null) - Number(right === null);
  return compareLists(left, right);
}

function compareLists(left: readonly string[], right: readonly string[]): number {
  for (const [at, one] of left.entries()) {
    const other = right[at];
    if (other === undefined) return 1;
    const areNumbers = /^\d+$/.test(one + other);
    const [a, b] = areNumbers ? [BigInt(one), BigInt(other)] : [one, other];
    if (a !== b) return a < b ? -1 : 1;
  }
  return left.length - right.length;
}

/** The versions of an application, in the order of semver.org, but with any count of numbers. */

import { must } from '../../base/pure/assert.ts';

const VERSION = /^v?(\d+(?:\.\d+)*)(?:-([\w.:-]+))?(?:\+[\w.-]+)?$/;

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
  const order = compareLists(own.release, others.release);
  if (order !== 0) return order < 0;
  if (own.prerelease === null) return false;
  return others.prerelease === null || compareLists(own.prerelease, others.prerelease) < 0;
}

function partsOf(version: string): { release: string[]; prerelease: string[] | null } {
  const [, release = '', prerelease] = must(VERSION.exec(version), () => `No version: ${version}`);
  return {
    release: release.replace(/(\.0+)+$/, '').split('.'),
    prerelease: prerelease?.match(/\d+|[a-z]+/gi) ?? null,
  };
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

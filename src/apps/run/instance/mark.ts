/**
 * A *mark* is a number that all processes of one instance carry as their soft RLIMIT_LOCKS. Linux
 * has not enforced that limit since 2.4.25. A process inherits it in any session, namespace or
 * environment, setting it needs no privilege, and reading it never waits for the process.
 *
 * The first ten digits stand for the node, and the other nine for the instance.
 */

import { createHash, randomInt } from 'node:crypto';
import fs from 'node:fs';

const PART_DIGITS = 9;

/** Returns how the marks of the node with this data directory begin. A copy of it has others. */
export function markPrefixOf(directory: string): string {
  const { dev, ino, birthtimeNs } = fs.statSync(directory, { bigint: true });
  const hash = createHash('sha256').update(`${dev} ${ino} ${birthtimeNs}`).digest();
  return `7${digitsOf(hash.readUIntLE(0, 6) % 10 ** PART_DIGITS)}`;
}

/** Returns the mark for a new instance. */
export function newMark(prefix: string): string {
  return prefix + digitsOf(randomInt(10 ** PART_DIGITS));
}

/** Returns the mark in the text of /proc/PID/limits, or null. */
export function markIn(limits: string): string | null {
  return /^Max file locks +(7\d{18}) /m.exec(limits)?.[1] ?? null;
}

function digitsOf(part: number): string {
  return String(part).padStart(PART_DIGITS, '0');
}

/**
 * A *mark* is a number that all processes of one instance carry as their soft RLIMIT_LOCKS. Linux
 * has not enforced that limit since 2.4.25. A process inherits it in any session, namespace or
 * environment, setting it needs no privilege, and reading it never waits for the process.
 *
 * The first ten digits stand for the node, and the other nine for the instance. Attached volumes
 * have another first part. Five digits then stand for the mount, and four for one of its commands.
 *
 * A *tag* tells apart processes with one mark. It is their soft RLIMIT_RSS in KiB, which Linux does
 * not enforce either.
 */

import { createHash, randomInt } from 'node:crypto';
import fs from 'node:fs';

/** The tag of an anchor. As a limit, every tag is beyond the memory of any machine. */
export const ANCHOR_TAG: number = 2 ** 40;

const PART_DIGITS = 9;
const ATTACHED_DIGITS = { mount: 5, command: 4 };

/** Returns how the marks of the node with this data directory begin. A copy of it has others. */
export function markPrefixOf(directory: string): string {
  return prefixOf(directory, '');
}

/** Like `markPrefixOf`, for the node's attached volumes. */
export function attachedPrefixOf(directory: string): string {
  return prefixOf(directory, ' attached');
}

/** Returns the part of a mark that stands for its node. */
export function nodePartOf(mark: string): string {
  return mark.slice(0, 1 + PART_DIGITS);
}

/** Returns `prefix` with the digits of a mount or of its command, and none that is `taken`. */
export function extendMark(
  prefix: string,
  part: keyof typeof ATTACHED_DIGITS,
  taken: readonly string[],
): string {
  for (;;) {
    const mark = newMark(prefix).slice(0, prefix.length + ATTACHED_DIGITS[part]);
    if (!taken.includes(mark)) return mark;
  }
}

/** Returns the mark for a new instance. */
export function newMark(prefix: string): string {
  return prefix + digitsOf(randomInt(10 ** PART_DIGITS));
}

/** Returns the mark in the text of /proc/PID/limits, or null. */
export function markIn(limits: string): string | null {
  return /^Max file locks +(7\d{18}) /m.exec(limits)?.[1] ?? null;
}

/** Returns the tag for a new job. */
export function newJobTag(): number {
  return randomInt(ANCHOR_TAG + 1, 2 * ANCHOR_TAG);
}

/** Returns the tag in the text of /proc/PID/limits, or null. */
export function tagIn(limits: string): number | null {
  const bytes = /^Max resident set +(\d+) /m.exec(limits)?.[1];
  return bytes === undefined ? null : Number(bytes) / 1024;
}

function prefixOf(directory: string, purpose: string): string {
  const { dev, ino, birthtimeNs } = fs.statSync(directory, { bigint: true });
  const hash = createHash('sha256').update(`${dev} ${ino} ${birthtimeNs}${purpose}`).digest();
  return `7${digitsOf(hash.readUIntLE(0, 6) % 10 ** PART_DIGITS)}`;
}

function digitsOf(part: number): string {
  return String(part).padStart(PART_DIGITS, '0');
}

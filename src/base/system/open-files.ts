/** The limit on open files of this process, and the limits that derive from it. */

import { readFileSync } from 'node:fs';

import { memoryShare } from './memory.ts';

/** File descriptors reserved for the journal, peer connections, Node.js and some databases. */
const RESERVED_DESCRIPTORS = 256;
const RESERVED_DATABASES = 32;

/** Returns how many file descriptors are left for clients' connections and for databases. */
export function spareDescriptors(): number {
  try {
    return descriptorsWithin(readFileSync('/proc/self/limits', 'utf8'));
  } catch {
    // Only Linux has this file. Elsewhere the limit is not known.
    return Number.POSITIVE_INFINITY;
  }
}

/** Computes the spare descriptors from the content of `/proc/self/limits`. */
export function descriptorsWithin(limits: string): number {
  const soft = /^Max open files +(\d+)/m.exec(limits)?.[1];
  if (soft === undefined) return Number.POSITIVE_INFINITY;
  return Math.max(1, Number(soft) - RESERVED_DESCRIPTORS);
}

/**
 * Returns beyond how many databases in memory the least used sleep sooner, and at how many no more
 * are woken. Each keeps a file open, and needs more for a checkpoint or a client.
 */
export function databaseLimits(spare: number = spareDescriptors()): {
  readonly awakeMax: number;
  readonly openMax: number;
} {
  const openMax = RESERVED_DATABASES + Math.floor(spare / 2);
  return { awakeMax: Math.min(memoryShare('awake'), Math.floor(openMax / 2)), openMax };
}

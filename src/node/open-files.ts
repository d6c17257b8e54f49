import { readFileSync } from 'node:fs';

/** File descriptors reserved for database files, peer connections and Node.js itself. */
const RESERVED_DESCRIPTORS = 256;

/**
 * Returns how many client connections fit in the file descriptor limit. Running out of descriptors
 * would make the journal fail and stop the node.
 */
export function connectionsPossible(): number {
  try {
    return connectionsWithin(readFileSync('/proc/self/limits', 'utf8'));
  } catch {
    // Only Linux has this file. Elsewhere the limit is not known.
    return Number.POSITIVE_INFINITY;
  }
}

/** Computes the client connection limit from the content of `/proc/self/limits`. */
export function connectionsWithin(limits: string): number {
  const soft = /^Max open files +(\d+)/m.exec(limits)?.[1];
  if (soft === undefined) return Number.POSITIVE_INFINITY;
  return Math.max(1, Number(soft) - RESERVED_DESCRIPTORS);
}

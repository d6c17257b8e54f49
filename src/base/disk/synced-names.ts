/** An unsynced change of a directory on a simulated disk. Only a rename has `from`. */
export interface ChangedName {
  readonly path: string;
  readonly from?: string;
}

/**
 * Returns the `pending` changes, oldest first, that a sync makes durable: those that it covers, and
 * the earlier changes of the same names. A rename between directories would otherwise overtake
 * the creation of its own file.
 */
export function syncedNames<T extends ChangedName>(
  pending: readonly T[],
  isCovered: (change: T) => boolean,
): Set<T> {
  const names = new Set<string>();
  const synced: T[] = [];
  for (const change of pending.toReversed()) {
    const { path, from = path } = change;
    if (!isCovered(change) && !names.has(path) && !names.has(from)) continue;
    names.add(path).add(from);
    synced.push(change);
  }
  return new Set(synced.reverse());
}

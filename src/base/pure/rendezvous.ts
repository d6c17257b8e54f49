/**
 * Orders `candidates` for `key` by rendezvous hashing. Adding or removing a candidate does not
 * reorder the others. Do not change the algorithm: the placement of stored data depends on it.
 *
 * @example
 * const [owner] = rank('user:7', ['a', 'b', 'c'], (name) => name);
 */
export function rank<T>(key: string, candidates: readonly T[], nameOf: (one: T) => string): T[] {
  return candidates
    .map((one) => ({ one, name: nameOf(one), weight: hash(`${key}\0${nameOf(one)}`) }))
    .sort((a, b) => b.weight - a.weight || (a.name < b.name ? -1 : 1))
    .map(({ one }) => one);
}

/** FNV-1a over UTF-16 code units, then the finalizer of MurmurHash3. */
function hash(text: string): number {
  let value = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) value = Math.imul(value ^ text.charCodeAt(at), 16777619);
  value = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return (value ^ (value >>> 16)) >>> 0;
}

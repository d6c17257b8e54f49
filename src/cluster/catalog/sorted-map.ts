import library from 'sorted-btree';
import diff from 'sorted-btree/extended/diffAgainst.js';

type Tree<K, V> = library.default<K, V>;

/** Small nodes, because a change copies one on each level. */
const NODE_SIZE = 16;

/**
 * An immutable map, sorted by key. A changed map shares its unchanged parts with the original, so
 * both making it and comparing the two cost only as much as the change.
 */
export class SortedMap<K extends string | number, V> {
  readonly #tree: Tree<K, V>;

  constructor(tree?: Tree<K, V>) {
    this.#tree = tree ?? new library.default<K, V>(undefined, compare, NODE_SIZE);
  }

  get size(): number {
    return this.#tree.size;
  }

  get(key: K): V | undefined {
    return this.#tree.get(key);
  }

  has(key: K): boolean {
    return this.#tree.has(key);
  }

  keys(): IteratorObject<K> {
    return Iterator.from(this.#tree.keys());
  }

  /** With `after`, it begins at the next higher key. */
  values(after?: K): IteratorObject<V> {
    return this.entries(after).map(([, value]) => value);
  }

  entries(after?: K): IteratorObject<[K, V]> {
    return Iterator.from(this.#tree.entries(after)).filter(([key]) => key !== after);
  }

  /** Returns the map with `changes`, in their order. `undefined` removes a key. */
  with(changes: Iterable<readonly [K, V | undefined]>): SortedMap<K, V> {
    const tree = this.#tree.clone();
    let isChanged = false;
    for (const [key, value] of changes) {
      if (tree.get(key) === value) continue;
      if (value === undefined) tree.delete(key);
      else tree.set(key, value);
      isChanged = true;
    }
    return isChanged ? new SortedMap(tree) : this;
  }

  /** Returns the keys that only one of the maps has, or whose values are not identical. */
  changedSince(earlier: SortedMap<K, V>): K[] {
    const keys: K[] = [];
    const add = (key: K): void => void keys.push(key);
    diff.default(this.#tree, earlier.#tree, add, add, add);
    return keys.sort(compare);
  }
}

function compare(a: string | number, b: string | number): number {
  return a < b ? -1 : Number(a > b);
}

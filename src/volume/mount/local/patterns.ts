/** Questions about the patterns of `--exclude` and `--cache`. Paths have a character a byte. */

import { matcherOf } from '../../fuse/excluded-directory.ts';

/** A pattern, relative to the top directory of a volume. */
export class LocalPattern {
  /** Whether it names a path or one of its directories. "a/" asks about all the content of "a". */
  readonly matches: (path: string) => boolean;
  /** The tests for its names before the first `**`. */
  readonly #leading: readonly ((name: string) => boolean)[];
  readonly #depthMax: number;
  readonly #text: string;

  constructor(text: string) {
    const names = text.split('/');
    const open = names.findIndex((name) => name.includes('**'));
    this.#text = Buffer.from(text).toString('latin1');
    this.matches = matcherOf([text]);
    this.#leading = (open < 0 ? names : names.slice(0, open)).map((name) => matcherOf([name]));
    this.#depthMax = open < 0 ? names.length : Infinity;
  }

  /** Whether it matches the text of another pattern, as "*.db" matches "index*.db". */
  covers(other: LocalPattern): boolean {
    return this.matches(`${other.#text}/`);
  }

  /** Returns how many names of a path the pattern needs to match, or 0 if it does not. */
  depthIn(path: string): number {
    if (!this.matches(path)) return 0;
    const names = path.split(/(?<=\/)/);
    return 1 + names.findIndex((_, at) => this.matches(names.slice(0, at + 1).join('')));
  }

  /** Whether the pattern can name some of a directory's content, without naming all of it. */
  mayDivide(directory: string): boolean {
    const names = directory.split('/');
    if (names.length >= this.#depthMax || this.matches(`${directory}/`)) return false;
    return names.every((name, at) => this.#leading[at]?.(name) ?? true);
  }
}

/**
 * Tells caches from other excluded files. The innermost pattern decides. At the same depth, a cache
 * wins only against an exclusion that covers it.
 */
export class CachePatterns {
  readonly #caches: readonly LocalPattern[];
  readonly #kept: readonly LocalPattern[];

  /** `excluded` has all patterns for local files, also the `caches`. */
  constructor(excluded: readonly string[], caches: readonly string[]) {
    const kept = excluded.filter((text) => !caches.includes(text));
    this.#caches = caches.map((text) => new LocalPattern(text));
    this.#kept = kept.map((text) => new LocalPattern(text));
  }

  isCache(path: string): boolean {
    return this.#caches.some((cache) => {
      const depth = cache.depthIn(path);
      const yields = (kept: LocalPattern): boolean => {
        const keptDepth = kept.depthIn(path);
        return keptDepth === depth ? kept.covers(cache) : keptDepth < depth;
      };
      return depth > 0 && this.#kept.every(yields);
    });
  }

  /** Says how much of a directory's content can be a cache. */
  shareOf(directory: string): 'all' | 'some' | 'none' {
    const isCache = this.isCache(`${directory}/`);
    const exceptions = isCache ? this.#kept : this.#caches;
    if (exceptions.some((one) => one.mayDivide(directory))) return 'some';
    return isCache ? 'all' : 'none';
  }
}

/**
 * Finds the paths with the most waiting time, in bounded memory: the weighted summary of Misra and
 * Gries. A directory counts the waits below it, because a cache has many files with one wait each.
 */

import { must } from '../../base/pure/assert.ts';

/** How often and how long something has waited. */
export interface Waiting {
  readonly waits: number;
  readonly waitedMs: number;
}

/** The waiting of a file, or of all below a directory, whose path ends with a slash. */
export interface PathWaiting extends Waiting {
  readonly path: string;
}

/** With more paths, the lighter half is forgotten. A path that returns counts from 0 again. */
const PATHS_MAX = 1024;

/** Deeper directories are not counted by themselves. */
const DEPTH_MAX = 6;

const SHOWN_MAX = 10;

/** The waiting time of one mount, by path. */
export class WaitingPaths {
  readonly #paths = new Map<string, { waits: number; waitedMs: number; weight: number }>();

  /** The paths with the longest times. A directory is left out if one path has all its waits. */
  get longest(): PathWaiting[] {
    const all = [...this.#paths].map(([path, { waits, waitedMs }]) => ({ path, waits, waitedMs }));
    const isRepeated = ({ path, waits }: PathWaiting): boolean =>
      path.endsWith('/') &&
      all.some((one) => one.waits >= waits && one.path !== path && one.path.startsWith(path));
    all.sort((a, b) => b.waitedMs - a.waitedMs);
    return [
      ...all
        .values()
        .filter((one) => !isRepeated(one))
        .take(SHOWN_MAX),
    ];
  }

  add(path: string, ms: number): void {
    this.#count(path === '' ? '.' : path, ms);
    let end = path.indexOf('/');
    for (let depth = 0; end >= 0 && depth < DEPTH_MAX; depth++) {
      this.#count(path.slice(0, end + 1), ms);
      end = path.indexOf('/', end + 1);
    }
    if (this.#paths.size > PATHS_MAX) this.#forgetHalf();
  }

  #count(path: string, ms: number): void {
    const counted = this.#paths.get(path) ?? { waits: 0, waitedMs: 0, weight: 0 };
    counted.waits++;
    counted.waitedMs += ms;
    counted.weight += ms;
    this.#paths.set(path, counted);
  }

  /** All paths lose weight, so that old ones make room for a new one that keeps waiting. */
  #forgetHalf(): void {
    const weights = Float64Array.from(this.#paths.values(), ({ weight }) => weight).sort();
    const median = must(weights[weights.length >> 1], () => 'No path is counted');
    for (const [path, counted] of this.#paths) {
      counted.weight -= median;
      if (counted.weight <= 0) this.#paths.delete(path);
    }
  }
}

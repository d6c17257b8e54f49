import { isSystemError } from '../../../base/system/failures.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { OwnFolder, OwnFolders } from '../../tables/own-folders.ts';

/** The least pause between two counts. */
const PAUSE_MS = 2000;

/** With many files, the pause is this many times as long as a count. */
const REST_FACTOR = 100;

/** Counts the excluded files of some folders again and again. Without any, it sets no timer. */
export class FolderSizes {
  readonly #scope: Scope;
  readonly #port: OwnFolders;
  readonly #nextCount: Alarm;
  #folders: readonly OwnFolder[] = [];
  #bytes: ReadonlyMap<string, number> = new Map();
  #isCounting = false;

  constructor(scope: Scope, port: OwnFolders) {
    this.#scope = scope;
    this.#port = port;
    this.#nextCount = scope.alarm(() => scope.spawn(this.#countAndRest()));
  }

  /** The sum of the last count. */
  get bytes(): number {
    return this.#folders.reduce((sum, folder) => sum + this.bytesOf(folder), 0);
  }

  /** Returns the result of the last count, or 0 before the first. */
  bytesOf(folder: OwnFolder): number {
    return this.#bytes.get(keyOf(folder)) ?? 0;
  }

  /** Replaces the folders to count. */
  follow(folders: readonly OwnFolder[]): void {
    this.#folders = folders.filter(({ hasOnlyScratch }) => !hasOnlyScratch);
    if (this.#folders.length > 0 && !this.#isCounting) this.#nextCount.set(0);
  }

  async #countAndRest(): Promise<void> {
    const scope = this.#scope;
    const beganAt = scope.clock.now();
    const bytes = new Map<string, number>();
    this.#isCounting = true;
    for (const folder of this.#folders) {
      const counting = this.#port.measure(folder, scope.signal);
      const counted = await counting.catch(scope.tolerate(isSystemError));
      bytes.set(keyOf(folder), counted ?? this.bytesOf(folder));
    }
    this.#bytes = bytes;
    this.#isCounting = false;
    if (this.#folders.length === 0) return;
    this.#nextCount.set(Math.max(PAUSE_MS, REST_FACTOR * (scope.clock.now() - beganAt)));
  }
}

/** A folder keeps its key when it is set aside. */
function keyOf({ volume, id }: OwnFolder): string {
  return `${volume}@${id}`;
}

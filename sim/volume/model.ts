/**
 * The promise of docs/guide/volumes.md: after a failover, the volume is as it was after some
 * call, no earlier than the last commit, `fsync`, `close` of a written file or change of a name
 * that returned. It is also no earlier than the last answer that a client of the proxy has got.
 * Under the gate, only that holds. `fsync-promise.ts` says what differs with `fsync`.
 */

import { isDeepStrictEqual } from 'node:util';

import { must } from '../../src/base/pure/assert.ts';
import type { Folder } from './folder.ts';
import { viewOf } from './view.ts';

/** What the copy of one tenure has done. */
interface TenureHistory {
  /** The folder at the last promise, and after each call that has begun since. */
  folders: Folder[];
  /** What a later tenure has found, if one has looked. */
  survivor: Folder | null;
}

/** What an application says through the proxy: it has come to `positionOf(tenure)`. */
export interface GatedAnswer {
  readonly tenure: number;
  readonly position: number;
}

/** The folders that a volume may have. Methods return a violation, or null. */
export class VolumeModel {
  /** How many folders of each tenure are older than a promise or an answer, and so were removed. */
  readonly #answered = new Map<number, number>();
  readonly #tenures = new Map<number, TenureHistory>();

  constructor(movedIn: Folder) {
    this.#tenures.set(0, { folders: [movedIn], survivor: null });
  }

  /** A new tenure has read the whole volume. */
  onFound(tenure: number, found: Folder): string | null {
    const tenures = [...this.#tenures.keys()];
    const previous = this.#historyOf(Math.max(...tenures.filter((other) => other < tenure)));
    const isDeposed = tenures.some((other) => other > tenure);
    this.#tenures.set(tenure, { folders: [found], survivor: isDeposed ? found : null });
    const possible = previous.survivor === null ? previous.folders : [previous.survivor];
    previous.survivor = found;
    if (possible.findLast((folder) => isSame(folder, found)) !== undefined) return null;
    const ends = [possible[0], possible.at(-1)].map((folder) =>
      difference(folder as Folder, found),
    );
    const text = `term ${tenure} found none of ${possible.length} possible folders`;
    return `${text}. First: ${ends[0]}. Last: ${ends[1]}`;
  }

  /** A call has begun that leads to `folder`. */
  onCall(tenure: number, folder: Folder): void {
    const { folders } = this.#historyOf(tenure);
    const last = folders.at(-1);
    if (last?.names !== folder.names || last.inodes !== folder.inodes) folders.push(folder);
  }

  /** That call has returned, and the program relies on it. */
  onPromise(tenure: number, folder: Folder): string | null {
    const history = this.#historyOf(tenure);
    this.#answered.set(tenure, this.positionOf(tenure));
    history.folders = [folder];
    if (history.survivor === null || isSame(folder, history.survivor)) return null;
    const lost = difference(folder, history.survivor);
    return `term ${tenure} was promised more than survived: ${lost}`;
  }

  /** Counts the calls of a tenure that have changed its folder. */
  positionOf(tenure: number): number {
    return (this.#answered.get(tenure) ?? 0) + this.#historyOf(tenure).folders.length - 1;
  }

  /** A client has got an answer. That may be after the next tenure has begun. */
  onAnswer({ tenure, position }: GatedAnswer): string | null {
    const { folders, survivor } = this.#historyOf(tenure);
    const older = position - (this.#answered.get(tenure) ?? 0);
    if (older <= 0) return null;
    folders.splice(0, older);
    this.#answered.set(tenure, position);
    if (survivor === null || folders.some((folder) => isSame(folder, survivor))) return null;
    const lost = difference(folders[0] as Folder, survivor);
    return `term ${tenure} answered more than survived: ${lost}`;
  }

  #historyOf(tenure: number): TenureHistory {
    return must(this.#tenures.get(tenure), () => `Term ${tenure} has not begun`);
  }
}

/** Describes how two folders differ. It is empty if they do not. */
export function difference(expected: Folder, found: Folder): string {
  const lacking = viewOf(expected).filter((line) => !viewOf(found).includes(line));
  const surplus = viewOf(found).filter((line) => !viewOf(expected).includes(line));
  return [...lacking.map((line) => `lacks ${line}`), ...surplus.map((line) => `has ${line}`)].join(
    '; ',
  );
}

function isSame(left: Folder, right: Folder): boolean {
  return isDeepStrictEqual(viewOf(left), viewOf(right));
}

/**
 * The promise of docs/protect/volumes.md: after a failover, the volume is as it was after some
 * call, no earlier than the last commit, `fsync`, `close` of a written file or change of a name
 * that returned. It is also no earlier than the last answer that a client of the proxy has got.
 * Under the gate, only that holds.
 */

import { isDeepStrictEqual } from 'node:util';

import { must } from '../../src/base/pure/assert.ts';
import type { Folder } from './folder.ts';
import { viewOf } from './view.ts';

/** What the copy of one term has done. */
interface TermHistory {
  /** The folder at the last promise, and after each call that has begun since. */
  folders: Folder[];
  /** What a later term has found, if one has looked. */
  survivor: Folder | null;
}

/** What an application says through the proxy: it has come to `positionOf(term)`. */
export interface GatedAnswer {
  readonly term: number;
  readonly position: number;
}

/** The folders that a volume may have. Methods return a violation, or null. */
export class VolumeModel {
  /** How many folders of each term are older than a promise or an answer, and so were removed. */
  readonly #answered = new Map<number, number>();
  readonly #terms = new Map<number, TermHistory>();

  constructor(movedIn: Folder) {
    this.#terms.set(0, { folders: [movedIn], survivor: null });
  }

  /** A new term has read the whole volume. */
  onFound(term: number, found: Folder): string | null {
    const terms = [...this.#terms.keys()];
    const previous = this.#historyOf(Math.max(...terms.filter((other) => other < term)));
    const isDeposed = terms.some((other) => other > term);
    this.#terms.set(term, { folders: [found], survivor: isDeposed ? found : null });
    const possible = previous.survivor === null ? previous.folders : [previous.survivor];
    previous.survivor = found;
    if (possible.findLast((folder) => isSame(folder, found)) !== undefined) return null;
    const ends = [possible[0], possible.at(-1)].map((folder) =>
      difference(folder as Folder, found),
    );
    const text = `term ${term} found none of ${possible.length} possible folders`;
    return `${text}. First: ${ends[0]}. Last: ${ends[1]}`;
  }

  /** A call has begun that leads to `folder`. */
  onCall(term: number, folder: Folder): void {
    const { folders } = this.#historyOf(term);
    const last = folders.at(-1);
    if (last?.names !== folder.names || last.inodes !== folder.inodes) folders.push(folder);
  }

  /** That call has returned, and the program relies on it. */
  onPromise(term: number, folder: Folder): string | null {
    const history = this.#historyOf(term);
    this.#answered.set(term, this.positionOf(term));
    history.folders = [folder];
    if (history.survivor === null || isSame(folder, history.survivor)) return null;
    return `term ${term} was promised more than survived: ${difference(folder, history.survivor)}`;
  }

  /** Counts the calls of a term that have changed its folder. */
  positionOf(term: number): number {
    return (this.#answered.get(term) ?? 0) + this.#historyOf(term).folders.length - 1;
  }

  /** A client has got an answer. That may be after the next term has begun. */
  onAnswer({ term, position }: GatedAnswer): string | null {
    const { folders, survivor } = this.#historyOf(term);
    const older = position - (this.#answered.get(term) ?? 0);
    if (older <= 0) return null;
    folders.splice(0, older);
    this.#answered.set(term, position);
    if (survivor === null || folders.some((folder) => isSame(folder, survivor))) return null;
    const lost = difference(folders[0] as Folder, survivor);
    return `term ${term} answered more than survived: ${lost}`;
  }

  #historyOf(term: number): TermHistory {
    return must(this.#terms.get(term), () => `Term ${term} has not begun`);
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

import type { Cells } from './model.ts';

/** A list of writes, in order. Each sets one cell (a named number) to a new value. */
export type Changes = readonly (readonly [cell: string, value: number])[];

/** A snapshot of the cells, unaffected by later commits. */
export interface CellsView {
  get(cell: string): number | undefined;
  /** Releases the snapshot. */
  release(): void;
}

/**
 * The storage of the model database, which consists of named numbers called cells. It keeps the
 * committed values, a snapshot for each reader, and the leader's uncommitted values.
 */
export class VersionedCells {
  readonly #committed: Map<string, number>;
  /** The values written by commands, which may not be committed yet. */
  readonly #newest = new Map<string, number>();
  /** For each reader, the old values of the cells that changed since its snapshot. */
  readonly #readers = new Set<Map<string, number | undefined>>();
  #changes: [string, number][] = [];
  /** The view that commands read and write, including uncommitted values. */
  readonly newest: Cells = {
    get: (cell) => this.#newest.get(cell) ?? this.#committed.get(cell),
    set: (cell, value) => {
      this.#newest.set(cell, value);
      this.#changes.push([cell, value]);
    },
  };

  constructor(committed: Map<string, number>) {
    this.#committed = committed;
  }

  /** The committed values. */
  get committed(): ReadonlyMap<string, number> {
    return this.#committed;
  }

  /** The newest values, including uncommitted ones. */
  get all(): ReadonlyMap<string, number> {
    return new Map([...this.#committed, ...this.#newest]);
  }

  /** Whether a cell has changed since the last `takeChanges`. */
  get hasChanges(): boolean {
    return this.#changes.length > 0;
  }

  /** Returns the writes that commands have made since the last call of this method. */
  takeChanges(): Changes {
    const changes = this.#changes;
    this.#changes = [];
    return changes;
  }

  /** Forgets every change that is not committed. */
  drop(): void {
    this.#newest.clear();
    this.#changes = [];
  }

  /** Commits changes. Only snapshots opened afterwards see them. */
  commit(changes: Changes): void {
    for (const [cell, value] of changes) {
      for (const before of this.#readers) {
        if (!before.has(cell)) before.set(cell, this.#committed.get(cell));
      }
      this.#committed.set(cell, value);
    }
  }

  /** Opens a snapshot of the committed values. */
  view(): CellsView {
    const before = new Map<string, number | undefined>();
    this.#readers.add(before);
    return {
      get: (cell) => (before.has(cell) ? before.get(cell) : this.#committed.get(cell)),
      release: () => {
        this.#readers.delete(before);
      },
    };
  }
}

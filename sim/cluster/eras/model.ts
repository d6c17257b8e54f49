/**
 * What the manual promises about the past: which rows a name had at a time. The model is built from
 * the answers that one client got, and knows nothing of groups, logs or archives.
 */

/** A database, under whatever name and with whatever content. */
export interface Identity {
  /** Whether the model has lost track of it, after an operation without an answer. */
  readonly isVague: boolean;
  readonly bornMs: number;
}

/** What a name has. */
export interface Content {
  readonly identity: Identity;
  readonly rows: readonly number[];
  /** A log index of this state, if an answer has told one. */
  readonly index: number | null;
}

/** All names of one client. */
export type Contents = ReadonlyMap<string, Content>;

/** A moment at which the client had no request under way. */
export interface Mark {
  /** In the time of the run, and as a client would write it. */
  readonly atMs: number;
  readonly time: string;
  readonly contents: Contents;
  /** The number of the cluster. */
  readonly era: number;
  /** Whether the survivor of the cluster may have missed it. */
  readonly mayBeLost: boolean;
}

/** What a request for a past state must give. */
export interface Promised {
  /** Null if it must be refused. */
  readonly rows: readonly number[] | null;
  /** Why it may be refused although it has rows, or null. */
  readonly excuse: string | null;
  /** Whether the state may be lost, so that an earlier one is right too. */
  readonly mayBeEarlier: boolean;
}

/** The past of the names of one client. */
export class Model {
  contents: Contents = new Map();
  readonly marks: Mark[] = [];
  /** The last content of the database that was last dropped with each name. */
  readonly dropped: Map<string, Content> = new Map();
  readonly #seen = new Set<string>(['']);

  /** Notes that the names have, or may have had, these contents. */
  consider(contents: Contents): void {
    for (const { rows } of contents.values()) this.#seen.add(rows.join());
  }

  /** Whether some database has had these rows. */
  hasSeen(rows: readonly number[]): boolean {
    return this.#seen.has(rows.join());
  }

  /**
   * Returns the rows that `name` stands for at a mark: those of the database that had the name
   * then, or else those of the newest database with that name. Undefined if the model cannot tell.
   */
  rowsAt(name: string, mark: Mark): readonly number[] | null | undefined {
    const then = mark.contents.get(name);
    if (then !== undefined) return then.rows;
    const identity = (this.contents.get(name) ?? this.dropped.get(name))?.identity;
    if (identity === undefined || identity.isVague) return undefined;
    if (identity.bornMs > mark.atMs) return null;
    return [...mark.contents.values()].find((one) => one.identity === identity)?.rows;
  }
}

/** Returns `contents` with some names changed. Null removes a name. */
export function changed(contents: Contents, changes: Record<string, Content | null>): Contents {
  const next = new Map(contents);
  for (const [name, content] of Object.entries(changes))
    if (content === null) next.delete(name);
    else next.set(name, content);
  return next;
}

/** Describes names and their rows, so that equal contents have equal texts. */
export function textOf(contents: ReadonlyMap<string, Pick<Content, 'rows'>>): string {
  return [...contents]
    .map(([name, { rows }]) => `${name}: [${rows.join()}]`)
    .sort()
    .join(' ');
}

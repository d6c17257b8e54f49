/**
 * The scripts that a user has run, and the text of the editor. SQL can contain secrets, so they
 * stay in the storage of the tab, unless the user chooses to keep them on the device.
 */

/** A script that was run. */
export interface Past {
  readonly db: string;
  readonly sql: string;
  readonly timeMs: number;
  readonly hasFailed: boolean;
}

interface Saved {
  /** The newest is first. */
  readonly scripts: readonly Past[];
  readonly drafts: readonly (readonly [db: string, sql: string])[];
}

const SCRIPTS_MAX = 100;
/** A longer script stays in memory only, because browsers store about 5 MB. */
const LENGTH_MAX = 20_000;

/** The history of one user. */
export class History {
  scripts: readonly Past[];
  readonly #drafts: Map<string, string>;
  /** Null if nothing is stored. */
  readonly #key: string | null;

  /** `user` is null without a sign-in. It is empty for a token, which does not tell whose it is. */
  constructor(user: string | null) {
    this.#key = user === '' ? null : `sql:${user ?? ''}`;
    const saved = this.#read('localStorage') ?? this.#read('sessionStorage');
    this.scripts = saved?.scripts ?? [];
    this.#drafts = new Map(saved?.drafts);
  }

  /** Whether it outlives the tab. Null if it cannot. */
  get isKept(): boolean | null {
    return this.#key === null ? null : this.#read('localStorage') !== null;
  }

  keep(isKept: boolean): void {
    this.#write('localStorage', isKept);
    this.#write('sessionStorage', !isKept);
  }

  draftOf(db: string): string {
    return this.#drafts.get(db) ?? '';
  }

  setDraft(db: string, sql: string): void {
    if (sql === this.draftOf(db)) return;
    this.#drafts.set(db, sql);
    this.#change((scripts) => scripts);
  }

  add(script: Past): void {
    const isOther = ({ db, sql }: Past): boolean => db !== script.db || sql !== script.sql;
    this.#change((scripts) => [script, ...scripts.filter(isOther)].slice(0, SCRIPTS_MAX));
  }

  clear(db: string): void {
    this.#change((scripts) => scripts.filter((script) => script.db !== db));
  }

  /** Removes what the tab has stored. */
  leave(): void {
    this.#write('sessionStorage', false);
  }

  #change(update: (scripts: readonly Past[]) => readonly Past[]): void {
    // Another tab may have changed the kept history.
    const kept = this.#read('localStorage');
    this.scripts = update(kept?.scripts ?? this.scripts);
    this.keep(kept !== null);
  }

  #read(place: 'localStorage' | 'sessionStorage'): Saved | null {
    try {
      return JSON.parse((this.#key && window[place].getItem(this.#key)) ?? 'null') as Saved | null;
    } catch {
      return null;
    }
  }

  #write(place: 'localStorage' | 'sessionStorage', isStored: boolean): void {
    if (this.#key === null) return;
    const saved: Saved = {
      scripts: this.scripts.filter(({ sql }) => sql.length <= LENGTH_MAX),
      drafts: [...this.#drafts].filter(([, sql]) => sql.length <= LENGTH_MAX),
    };
    try {
      if (isStored) window[place].setItem(this.#key, JSON.stringify(saved));
      else window[place].removeItem(this.#key);
    } catch {
      // The browser blocks its storage, or it is full. The history stays in memory.
    }
  }
}

import type { Database } from '../../database/requests/database.ts';
import { NO_BOUNDS } from '../../database/requests/request.ts';
import { readTyped } from '../../sqlite/result/typed-reader.ts';
import { workOf } from '../catalog/ask.ts';
import type { DatabaseRegistry } from '../local/registry.ts';
import { EXAMINE_MS, FIRST_OBJECT, warningOfEmpty } from './empty-database.ts';

/** Warns if automatic backups cover an empty database, and leave out one that has data. */
export class BackupCoverage {
  readonly #databases: DatabaseRegistry;
  readonly #covered: readonly string[];
  /** The last answer of each database, so that an unchanged one is not woken again. */
  readonly #answers = new Map<string, { readonly position: string; readonly hasData: boolean }>();

  /** `covered` has the names of the databases that are backed up, or `*`. */
  constructor(databases: DatabaseRegistry, covered: readonly string[]) {
    this.#databases = databases;
    this.#covered = covered;
  }

  /** Returns the warning for a covered database, or ''. If it cannot tell, `previous` stays. */
  async check(name: string, previous: string): Promise<string> {
    if (this.#covered.includes('*')) return '';
    const [own] = await Promise.allSettled([this.#hasData(name)]);
    // The backup itself has succeeded, and the next one checks again.
    if (own.status === 'rejected') return previous;
    if (own.value) return '';
    const all = new Set(this.#databases.known().map((database) => database.name));
    for (const other of this.#answers.keys()) if (!all.has(other)) this.#answers.delete(other);
    const problem = await warningOfEmpty(name, {
      names: () => Promise.resolve([...all].filter((other) => !this.#covered.includes(other))),
      hasData: (other) => this.#hasData(other),
    });
    return problem ?? '';
  }

  async #hasData(name: string): Promise<boolean> {
    const database = await this.#databases.find(name);
    const known = this.#answers.get(name);
    if (known?.position === positionOf(database)) return known.hasData;
    // Waking the database adds an entry to its log, so the position is taken after that.
    await database.caughtUp(EXAMINE_MS);
    const position = positionOf(database);
    const work = workOf([[FIRST_OBJECT]], false);
    const how = { level: 'linearizable', timeoutMs: EXAMINE_MS, forward: true } as const;
    const [result] = readTyped((await database.query({ ...NO_BOUNDS, ...how, work })).body, false);
    // SQLite cannot read every schema, but an unreadable one is not empty.
    const hasData = result?.kind !== 'done' || result.values.length > 0;
    this.#answers.set(name, { position, hasData });
    return hasData;
  }
}

function positionOf(database: Database): string {
  const { group, appliedIndex } = database.status();
  return `${group}-${appliedIndex}`;
}

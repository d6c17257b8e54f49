/** SQLite's session extension; see https://www.sqlite.org/sessionintro.html. */

import type { Schema } from './backup.ts';
import { describeCode, RESULT, SqliteError } from './errors.ts';
import { type Handle, oncePerInstance } from './instance.ts';
import { Numbered } from './numbered.ts';

/** Decides how a changeset is applied. The methods must not throw. */
export interface Applier {
  readonly takesTable: (name: string) => boolean;
  /** Takes and returns the codes of https://www.sqlite.org/session/c_changeset_conflict.html. */
  readonly onConflict: (kind: number) => number;
}

const SIGNATURES = { filter: 'ii:i', conflict: 'iii:i' } as const;

/** SQLITE_CHANGESET_ABORT. */
const ABORT = 2;

/**
 * Records the changes of a connection. It takes the pre-update hook, so the connection must have no
 * change listener. It must be closed before the connection.
 */
export class ChangeSession {
  readonly #handle: Handle;
  #address: number;

  /** Records `table`, or all tables if that is null. @throws {SqliteError} */
  constructor(source: Schema, table: string | null) {
    const { instance, db, schema } = source;
    const { c, heap, results } = instance;
    this.#handle = source;
    check(instance.withText(schema, (name) => c.sqlite3session_create(db, name, results)));
    this.#address = heap.word(results);
    const attach = (name: number): number => c.sqlite3session_attach(this.#address, name);
    const code = table === null ? attach(0) : instance.withText(table, attach);
    if (code !== RESULT.ok) this.close();
    check(code);
  }

  /** Returns all changes so far. @throws {SqliteError} */
  read(format: 'changeset' | 'patchset'): Uint8Array<ArrayBuffer> {
    const { instance } = this.#handle;
    const { c, heap } = instance;
    const results = instance.allocate(8);
    const write = format === 'changeset' ? c.sqlite3session_changeset : c.sqlite3session_patchset;
    heap.setInt64(results, 0);
    try {
      check(instance.run(write, this.#address, results, results + 4));
      const data = heap.word(results + 4);
      return heap.bytes.slice(data, data + heap.word(results));
    } finally {
      instance.c.sqlite3_free(heap.word(results + 4));
      instance.c.free(results);
    }
  }

  /** Safe to call twice. */
  close(): void {
    if (this.#address !== 0) this.#handle.instance.c.sqlite3session_delete(this.#address);
    this.#address = 0;
  }
}

/** Applies all of `changeset`, or returns false if `applier` has aborted. @throws {SqliteError} */
export function applyChangeset(target: Handle, changeset: Uint8Array, applier: Applier): boolean {
  const { instance, db } = target;
  const { appliers, filter, conflict } = callbacksOf(instance);
  const { length } = changeset;
  if (length >= 2 ** 31) throw new SqliteError(RESULT.nomem, 'out of memory');
  const data = instance.allocate(Math.max(1, length));
  const number = appliers.add(applier);
  try {
    instance.heap.bytes.set(changeset, data);
    const apply = instance.c.sqlite3changeset_apply;
    const code = instance.run(apply, db, length, data, filter, conflict, number);
    if (code === RESULT.abort) return false;
    check(code);
    return true;
  } finally {
    appliers.delete(number);
    instance.c.free(data);
  }
}

const callbacksOf = oncePerInstance((instance) => {
  const appliers = new Numbered<Applier>();
  const pointers = instance.addCallbacks(
    SIGNATURES,
    {
      filter: (number = 0, name = 0) =>
        appliers.get(number).takesTable(instance.heap.cString(name)) ? 1 : 0,
      conflict: (number = 0, kind = 0) => appliers.get(number).onConflict(kind),
    },
    ABORT,
  );
  return { appliers, ...pointers };
});

function check(code: number): void {
  if (code !== RESULT.ok) throw new SqliteError(code, describeCode(code));
}

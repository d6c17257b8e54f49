import type * as NodeSqlite from 'node:sqlite';

/** The global under which the hook of `quorlite run` offers the modules that it has replaced. */
export const ORIGINALS: symbol = Symbol.for('quorlite.originals');

/** The modules that the hook replaces. */
export type Replaced = 'better-sqlite3' | 'node:sqlite';

/** Loads a module that the hook has replaced. Returns null if this thread has no hook. */
export function loadOriginal(specifier: Replaced): unknown {
  const hooks = globalThis as Partial<Record<symbol, (specifier: Replaced) => unknown>>;
  return hooks[ORIGINALS]?.(specifier) ?? null;
}

/** Returns Node's own node:sqlite, also under the hook. */
export function nodeSqlite(): typeof NodeSqlite {
  const original = loadOriginal('node:sqlite') as typeof NodeSqlite | null;
  return original ?? process.getBuiltinModule('node:sqlite');
}

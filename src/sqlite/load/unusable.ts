/** Finds out what a loaded schema needs and lacks, by preparing statements that use all of it. */

import { BUILT_IN } from '../../base/pure/built-in.ts';
import { literal } from '../text/names.ts';
import { quoted } from '../text/quote.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { textRows } from './check.ts';

const OBJECTS = `SELECT name FROM ${BUILT_IN}.pragma_table_list
  WHERE schema = 'main' AND type IN ('table', 'view') AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\'
  ORDER BY name`;

/** A view without a trigger is read-only, and a missing module has a warning of its own. */
const EXPECTED = /^cannot modify .* because it is a view$|^no such module/s;

/**
 * Returns a warning for each table or view on which statements fail, because of itself or its
 * triggers. The authorizer must be off. A read-only connection would ignore CHECKs.
 */
export function unusableObjects(connection: Connection): string[] {
  const names = textRows(connection, OBJECTS).flat();
  return names.filter(isUtf8).flatMap((name) => {
    const failures = Map.groupBy(failuresOf(connection, name), ({ reason }) => reason);
    return [...failures].map(([reason, all]) => {
      const verbs = all.map(({ verb }) => verb).join(', ');
      return `${verbs} on ${name} ${all.length === 1 ? 'fails' : 'fail'} (${reason})`;
    });
  });
}

interface Failure {
  readonly verb: string;
  readonly reason: string;
}

function failuresOf(connection: Connection, name: string): Failure[] {
  const target = `main.${quoted(name)}`;
  const attempt = (verb: string, rest: string): Failure[] => {
    const reason = errorOf(connection, `${verb} ${rest}`);
    return reason === null || EXPECTED.test(reason) ? [] : [{ verb, reason }];
  };
  // The columns of a view that cannot be read are unknown.
  const reading = `* FROM ${target}`;
  if (errorOf(connection, `SELECT ${reading}`) !== null) return attempt('SELECT', reading);
  const columns = `SELECT name FROM ${BUILT_IN}.pragma_table_info(${literal(name)}, 'main')`;
  const assignments = textRows(connection, columns)
    .flat()
    .filter(isUtf8)
    .map((column) => `${quoted(column)} = ?1`);
  return [
    ...attempt('INSERT', `INTO ${target} DEFAULT VALUES`),
    ...(assignments.length === 0 ? [] : attempt('UPDATE', `${target} SET ${assignments.join()}`)),
    ...attempt('DELETE', `FROM ${target}`),
  ];
}

function errorOf(connection: Connection, sql: string): string | null {
  try {
    connection.prepare(sql).statement?.finalize();
    return null;
  } catch (error) {
    if (error instanceof SqliteError && error.primary === RESULT.error) return error.message;
    throw error;
  }
}

/** A name that is not UTF-8 has lost its bytes, and cannot be written in a statement. */
function isUtf8(name: string): boolean {
  return !name.includes('\uFFFD');
}

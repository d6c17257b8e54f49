// Several migration tools leave out AUTOINCREMENT when they rebuild a table. The nodes would then
// generate equal keys, so the sidecar puts the word back.

import { DatabaseSync } from 'node:sqlite';

import { tokensIn } from '../../../sqlite/text/names.ts';
import type { AppFile } from '../file/app-file.ts';
import { wordOf } from '../file/sql-text.ts';
import { hasCounter } from '../rows/keys.ts';
import { hasRowidKey } from './columns.ts';
import type { Match } from './match.ts';

/** Returns whether the table has lost its counter here, and has it again. Needs the write lock. */
export function keepCounter(file: AppFile, { tracked, history, isChanged }: Match): boolean {
  const { name, sql } = tracked.object;
  const base = history.find(({ number }) => number === tracked.revision);
  if (!isChanged || sql === null || base === undefined || !hasCounter({ object: base }))
    return false;
  if (hasCounter(tracked) || !hasRowidKey(file, name)) return false;
  const counted = withCounter(sql);
  // SQLite cannot open a file whose schema has an invalid statement.
  const refusal = file.attempt(() => {
    using trial = new DatabaseSync(':memory:', { enableDoubleQuotedStringLiterals: true });
    trial.exec(counted);
  });
  if (refusal !== null) return false;
  // The change does not affect the stored rows: https://www.sqlite.org/lang_altertable.html#otheralter
  const version = file.number('PRAGMA schema_version');
  file.exec('PRAGMA writable_schema = ON');
  file.run(`UPDATE sqlite_schema SET sql = ? WHERE type = 'table' AND name = ?`, counted, name);
  file.exec(`PRAGMA schema_version = ${version + 1}`);
  file.reloadSchema();
  return true;
}

/** Returns the warning for a table that `keepCounter` has changed. */
export function keptCounter(table: string): string {
  return (
    `A migration has removed AUTOINCREMENT from ${table}. The sidecar has put it back, because ` +
    'it keeps the keys of the nodes apart. To do without, restart one sidecar with --keys plain'
  );
}

function withCounter(sql: string): string {
  const tokens = tokensIn(sql);
  const words = tokens.map((token) => (/^\w/.test(token.text) ? wordOf(token) : token.text));
  let end = words.findIndex((word, at) => word === 'key' && words[at - 1] === 'primary');
  if (words[end + 1] === '(') end = words.indexOf(')', end) - 1;
  else {
    if (words[end + 1] === 'asc') end += 1;
    if (words[end + 1] === 'on') end += 3;
  }
  const at = tokens[end]?.end ?? 0;
  return `${sql.slice(0, at)} AUTOINCREMENT${sql.slice(at)}`;
}

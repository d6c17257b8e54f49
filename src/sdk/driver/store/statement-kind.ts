import { foldName } from '../../../base/pure/text.ts';
import { OTHER_SCHEMA_CHANGE, type SchemaChange } from '../../../sqlite/execute/guard.ts';
import { callsSoundex } from '../../../sqlite/functions/soundex.ts';
import { type Control, controlOf } from '../../../sqlite/text/control.ts';
import { namesIn, tokensIn, unquote } from '../../../sqlite/text/names.ts';
import type { Statement } from '../../../sqlite/wasm/statement.ts';

/** What a statement does, as its first words say. The authorizer belongs to the application. */
export interface StatementKind {
  readonly control: Control | null;
  /** Whether it may change rows or the schema. */
  readonly mayWrite: boolean;
  readonly schemaChange: SchemaChange | null;
  readonly callsSoundex: boolean;
  /** Whether it may open a file: another database, or the target of VACUUM INTO. */
  readonly opens: 'database' | 'copy' | null;
}

/** Classifies a statement that SQLite has accepted. */
export function kindOf(statement: Statement): StatementKind {
  const sql = statement.isExplain ? '' : statement.sql;
  const control = controlOf(sql);
  const [first] = namesIn(sql);
  const verb = foldName(first?.text ?? '');
  const isSchema = verb === 'create' || verb === 'alter' || verb === 'drop';
  return {
    control,
    // A DROP of what does not exist only reads, until the schema changes.
    mayWrite: control === null && (isSchema || !statement.isReadOnly),
    schemaChange: isSchema ? schemaChangeOf(sql) : null,
    callsSoundex: isSchema && callsSoundex(sql),
    opens: verb === 'attach' ? 'database' : verb === 'vacuum' ? 'copy' : null,
  };
}

function schemaChangeOf(sql: string): SchemaChange {
  const tokens = tokensIn(sql).map(({ text }) => text);
  const words = tokens.map(foldName);
  if (words[0] !== 'create' || words[1] !== 'table') return OTHER_SCHEMA_CHANGE;
  const end = words.findIndex((word) => word === '(' || word === 'as');
  const created = unquote(tokens[end - 1] as string);
  return { created, copies: words[end] === 'as', isInternal: false };
}

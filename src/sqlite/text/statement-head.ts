/** Reads which object a CREATE, DROP or ALTER names. All names are folded to lower case. */

import { foldName } from '../../base/pure/text.ts';
import { type Token, unquote } from './names.ts';

/** A name, and the database before it, which may be empty. */
export interface QualifiedName {
  readonly database: string;
  readonly name: string;
}

/** The first words of a statement. Only `verb` has a meaning for other kinds of statement. */
export interface StatementHead extends QualifiedName {
  readonly verb: string;
  /** `table`, `view`, `index` or `trigger`. */
  readonly kind: string;
  /** Whether it has IF EXISTS or IF NOT EXISTS. */
  readonly isConditional: boolean;
  /** The table of a new index or trigger; otherwise null. */
  readonly on: QualifiedName | null;
  /** The words after the name, up to the ON of `on`. */
  readonly rest: readonly string[];
}

/** Reads the head of the one statement that `tokens` make up. It need not be valid. */
export function statementHead(tokens: readonly Token[]): StatementHead {
  const words = tokens.map(({ text }) => foldName(text));
  let at = 0;
  const next = (): string => words[at++] ?? '';
  const skip = (word: string): boolean => words[at] === word && next() === word;
  const nextName = (database: string): QualifiedName => {
    const first = unquote(next());
    return skip('.') ? { database: first, name: unquote(next()) } : { database, name: first };
  };
  const verb = next();
  const isTemporary = skip('temp') || skip('temporary');
  skip('unique');
  const kind = next();
  const isConditional = skip('if');
  skip('not');
  skip('exists');
  const head = { verb, kind, isConditional, ...nextName(isTemporary ? 'temp' : '') };
  const hasTable = verb === 'create' && (kind === 'index' || kind === 'trigger');
  if (!hasTable) return { ...head, on: null, rest: words.slice(at) };
  const onAt = words.indexOf('on', at);
  const rest = words.slice(at, onAt);
  at = onAt + 1;
  return { ...head, on: nextName(head.database === 'main' ? 'main' : ''), rest };
}

/** Whether SQLite looks for a name among the temporary objects first. */
export function mayBeTemporary({ database }: Pick<QualifiedName, 'database'>): boolean {
  return database === '' || database === 'temp';
}

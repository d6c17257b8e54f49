import { tokensIn } from '../../../sqlite/text/names.ts';
import type { ScriptStatement } from '../../../sqlite/text/splitter.ts';

/** A comment of a migration. */
export interface MigrationComment {
  readonly text: string;
  /** The index of the statement that contains or follows the comment. */
  readonly statement: number;
  /** Whether the comment begins a line between statements. */
  readonly standsAlone: boolean;
}

const COMMENT = /--[^\n]*|\/\*[^]*?(?:\*\/|$)/g;

/** Returns the comments before and within the `statements` of `text`. */
export function commentsOf(
  text: string,
  statements: readonly ScriptStatement[],
): MigrationComment[] {
  const end = { text: '', start: text.length };
  return [...statements, end].flatMap((next, statement) => {
    const gap = text.slice(statements[statement - 1]?.end ?? 0, next.start);
    const lineEnd = gap.search(/\n|$/);
    const before = [...gap.matchAll(COMMENT)].map((match) => ({
      text: match[0].trimEnd(),
      statement,
      standsAlone: statement === 0 || match.index > lineEnd,
    }));
    const within = commentsIn(next.text).map((one) => ({
      text: one,
      statement,
      standsAlone: false,
    }));
    return [...before, ...within];
  });
}

function commentsIn(sql: string): string[] {
  // Large files of data need not be parsed.
  if (!sql.includes('--')) return [];
  const gaps = tokensIn(sql).map(({ start }, at, all) => sql.slice(all[at - 1]?.end, start));
  return gaps.flatMap((gap) => gap.match(COMMENT) ?? []);
}

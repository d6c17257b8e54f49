import { foldName } from '../../base/pure/text.ts';
import { tokensIn } from './names.ts';
import { splitScript } from './splitter.ts';

const BEGINNINGS: ReadonlySet<unknown> = new Set(['select', 'values', 'with']);

/** After WITH, these keywords show a write. None of them can be a name without quotes. */
const WRITING: ReadonlySet<string> = new Set(['into', 'update', 'delete']);

/** Whether all statements of `sql` are queries, by their words. They need not be valid. */
export function isQuery({ sql }: { readonly sql: string }): boolean {
  return splitScript(sql).every((statement) => {
    const words = tokensIn(statement.text).map(({ text }) => foldName(text));
    return BEGINNINGS.has(words[0]) && !words.some((word) => WRITING.has(word));
  });
}

/** Recognizes the statements that create temporary objects. */

import { foldName } from '../../base/pure/text.ts';
import { tokensIn, unquote } from './names.ts';
import { splitScript } from './splitter.ts';

/** The most tokens up to the dot, as in `CREATE VIRTUAL TABLE IF NOT EXISTS temp.`. */
const HEAD_TOKENS_MAX = 8;

/** Whether a statement of `sql` is a CREATE TEMP, or a CREATE of a name in the schema `temp`. */
export function createsTemporary({ sql }: { readonly sql: string }): boolean {
  if (!/create/i.test(sql) || !/temp/i.test(sql)) return false;
  return splitScript(sql).some(({ text }) => /^create\b/i.test(text) && namesTemporary(text));
}

function namesTemporary(create: string): boolean {
  const head = tokensIn(create).slice(0, HEAD_TOKENS_MAX);
  const words = head.map(({ text }) => unquote(foldName(text)));
  if (words[1] === 'temp' || words[1] === 'temporary') return true;
  return words[words.indexOf('.') - 1] === 'temp';
}

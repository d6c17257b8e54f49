/** Finds the functions and modules that a schema statement names, without preparing it. */

import { foldName } from '../../base/pure/text.ts';
import { tokensIn, unquote } from './names.ts';

/** Tokens after which `name(` is a call. After others it is a table, a column type or a keyword. */
const BEFORE_CALL = new Set(
  (
    'select distinct all from join on where by having limit offset returning and or not is in ' +
    'like glob regexp match escape between case when then else ( , = < > + - * / % | & ~'
  ).split(' '),
);

/** Tokens after which the word `regexp` is a name, and not the operator. */
const BEFORE_NAME = new Set(
  'add column to as table view index trigger exists references constraint set of into .'.split(' '),
);

/**
 * Returns the lowercase names of the functions and modules that the CREATE and ALTER statements in
 * `sql` use. The result may also have keywords.
 */
export function schemaNeeds(sql: string): Set<string> {
  const needs = new Set<string>();
  if (!/create|alter/i.test(sql)) return needs;
  const words = tokensIn(sql).map(({ text }) => foldName(text));
  let start = 0;
  for (const [at, word] of words.entries()) {
    const before = words[at - 1] ?? '';
    if (word === ';' && (before === 'end' || !hasWord(words, start, 'trigger'))) start = at + 1;
    const isStored =
      words[start] === 'alter' || (words[start] === 'create' && !isTemporary(words[start + 1]));
    if (!isStored) continue;
    const isIndexed = before === 'on' && hasWord(words, start, 'index');
    const isCall = words[at + 1] === '(' && BEFORE_CALL.has(before) && !isIndexed;
    const isName = BEFORE_NAME.has(before) || (BEFORE_CALL.has(before) && before !== 'not');
    if (isCall || before === 'using' || (word === 'regexp' && !isName)) needs.add(unquote(word));
  }
  return needs;
}

/** Whether `kind` is the kind of object that the statement at `start` creates. */
function hasWord(words: readonly string[], start: number, kind: string): boolean {
  return words[start + 1] === kind || words[start + 2] === kind;
}

function isTemporary(word: string | undefined): boolean {
  return word === 'temp' || word === 'temporary';
}

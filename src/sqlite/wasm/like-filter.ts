/**
 * Makes `LIKE '%word…'` fast. Native SQLite searches with the C library's vector instructions, but
 * its WebAssembly build takes one byte at a time. This filter runs before SQLite's function, and
 * tests 16 positions at once. It answers only if the text cannot contain the word; every match and
 * every error still comes from SQLite.
 *
 * A function that is registered as `like` would keep the query planner from using indexes, so the
 * filter is entered into SQLite's own definition.
 */

import { assert } from '../../base/pure/assert.ts';
import type { Instance } from './instance.ts';
import { openDatabase } from './open-database.ts';
import { compileModule } from './processor.ts';
import { calledDefinitions, FUNCTION_POINTER } from './program.ts';
import { assembleText } from './text-format.ts';
import { FLAG, VALUE } from './value-layout.ts';

const PERCENT = 0x25;
const UNDERSCORE = 0x5f;
/** The bit in which an ASCII letter differs from its capital. */
const CASE_BIT = 0x20;
/** SQLITE_LIMIT_LIKE_PATTERN_LENGTH. */
const LIMIT_PATTERN = 8;

const IMPORTS = {
  original: 'iii:',
  sqlite3_context_db_handle: 'i:i',
  sqlite3_limit: 'iii:i',
  sqlite3_result_int: 'ii:',
} as const;

let compiled: WebAssembly.Module | undefined;

/** Adds the filter to all connections of `instance`, whose values must be readable. */
export function filterLike(instance: Instance): void {
  const { c, heap } = instance;
  const [plain, withEscape] = definitionsOfLike(instance);
  assert(plain !== undefined && withEscape !== undefined, () => 'SQLite has no function like');
  const original = instance.functionAt(heap.word(plain + FUNCTION_POINTER));
  compiled ??= compileModule(assembleText(IMPORTS, [LIKE, WORD_LENGTH, LACKS]));
  const env = { ...c, original, memory: heap.memory };
  const pointer = instance.addFunction(new WebAssembly.Instance(compiled, { env }).exports['like']);
  for (const definition of [plain, withEscape])
    heap.int32[(definition + FUNCTION_POINTER) >> 2] = pointer;
}

function definitionsOfLike(instance: Instance): readonly number[] {
  const { c, heap, results } = instance;
  const db = openDatabase(instance, ':memory:', { readOnly: false });
  instance.withText('SELECT like(?, ?), like(?, ?, ?)', (sql) =>
    c.sqlite3_prepare_v2(db, sql, -1, results, 0),
  );
  const statement = heap.word(results);
  const definitions = calledDefinitions(heap, statement);
  c.sqlite3_finalize(statement);
  c.sqlite3_close_v2(db);
  return definitions;
}

const addressOf = (value: string): string => `(i32.load offset=${VALUE.address} ${value})`;
const lengthOf = (value: string): string => `(i32.load offset=${VALUE.length} ${value})`;
const isNoText = (value: string): string => `(i32.ne ${FLAG.text}
  (i32.and (i32.load offset=${VALUE.flags} ${value}) ${FLAG.null | FLAG.text | FLAG.zeros}))`;
/** Whether a byte is zero, or not ASCII. */
const isOutside = (byte: string): string => `(i32.gt_u (i32.sub ${byte} 1) 126)`;
const passOnIf = (condition: string): string =>
  `(if ${condition} (call $original $context $count $values) (return))`;

/** The SQL function. Its arguments are the pattern, the text, and perhaps an escape character. */
const LIKE = {
  name: 'like',
  signature: 'iii:',
  locals: 'context count values pattern text escape word length',
  body: `
    (local.set $pattern (i32.load $values))
    (local.set $text (i32.load offset=4 $values))
    ${passOnIf(`(i32.or ${isNoText('$pattern')} ${isNoText('$text')})`)}
    ${passOnIf(`(i32.eqz ${lengthOf('$pattern')})`)}
    ${passOnIf(`(i32.ne (i32.load8_u ${addressOf('$pattern')}) ${PERCENT})`)}
    (if (i32.eq $count 3)
      (local.set $escape (i32.load offset=8 $values))
      ${passOnIf(`(i32.or ${isNoText('$escape')} (i32.ne ${lengthOf('$escape')} 1))`)}
      (local.set $escape (i32.load8_u ${addressOf('$escape')}))
      ${passOnIf(isOutside('$escape'))})
    (local.set $word (i32.add ${addressOf('$pattern')} 1))
    (local.set $length (call $wordLength $word (i32.sub ${lengthOf('$pattern')} 1) $escape))
    ${passOnIf(`(i32.or (i32.eqz $length) (i32.lt_u ${lengthOf('$text')} (i32.add $length 15)))`)}
    ${passOnIf('(i32.eqz (call $lacks $text $word $length))')}
    ${passOnIf(`(i32.gt_u ${lengthOf('$pattern')}
      (call $sqlite3_limit (call $sqlite3_context_db_handle $context) ${LIMIT_PATTERN} -1))`)}
    (call $sqlite3_result_int $context 0)`,
};

/** Counts the ASCII characters at `$word` that stand for themselves, up to `$max`. */
const WORD_LENGTH = {
  name: 'wordLength',
  signature: 'iii:i',
  locals: 'word max escape length byte',
  body: `
    (while (i32.lt_u $length $max)
      (local.set $byte (i32.load8_u (i32.add $word $length)))
      (if (i32.or (i32.eq $byte ${PERCENT}) (i32.eq $byte ${UNDERSCORE})) (return $length))
      (if (i32.or (i32.eq $byte $escape) ${isOutside('$byte')}) (return $length))
      (local.set $length (i32.add $length 1)))
    $length`,
};

const equalsAt = (offset: string): string => `(i8x16.eq
  (v128.or $case (v128.load (i32.add $at ${offset})))
  (v128.or $case (v128.load8_splat (i32.add $word ${offset}))))`;
const IS_CANDIDATE = `(v128.any_true
  (v128.and ${equalsAt('0')} (v128.and ${equalsAt('$middle')} ${equalsAt('$last')})))`;

/**
 * Whether no position of a text has the first, the middle and the last character of the word. There
 * must be at least 16 positions. The last 16 overlap earlier ones, so no read passes the end.
 */
const LACKS = {
  name: 'lacks',
  signature: 'iii:i',
  locals: 'text word length middle last at end case:v',
  body: `
    (local.set $case (i8x16.splat ${CASE_BIT}))
    (local.set $middle (i32.shr_u $length 1))
    (local.set $last (i32.sub $length 1))
    (local.set $at ${addressOf('$text')})
    (local.set $end (i32.sub (i32.add $at ${lengthOf('$text')}) (i32.add $length 15)))
    (while (i32.lt_u $at $end)
      (if ${IS_CANDIDATE} (return 0))
      (local.set $at (i32.add $at 16)))
    (local.set $at $end)
    (i32.eqz ${IS_CANDIDATE})`,
};

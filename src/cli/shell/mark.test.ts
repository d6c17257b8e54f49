import assert from 'node:assert/strict';
import { test } from 'node:test';

import { markPlace } from './mark.ts';

function marked(sql: string): readonly string[] {
  return markPlace({ sql, line: 5 }, sql.indexOf('nope')).split('\n  ').slice(1);
}

test('markPlace() counts the columns of a terminal', () => {
  assert.deepEqual(marked('nope;'), ['nope;', '^--- error here']);
  assert.deepEqual(marked("SELECT\r\n\t'漢😀e\u0301\x1b', nope\r\nFROM t"), [
    " '漢😀e\u0301\\x1b', nope",
    `${' '.repeat(14)}^--- error here, on line 6`,
  ]);
});

test('markPlace() shows the part of a long line around the error', () => {
  assert.deepEqual(marked(`${'漢'.repeat(1e6)} nope${'x'.repeat(1e6)}`), [
    `…${'漢'.repeat(24)} nope${'x'.repeat(21)}…`,
    'error here ---^'.padStart(51),
  ]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { describeCode } from './errors.ts';
import { Instance } from './instance.ts';
import { loadModule } from './module.ts';

test('describeCode() agrees with sqlite3_errstr()', () => {
  const { c, heap } = new Instance(loadModule(), 2 ** 24);
  const { sqlite3_errstr: errstr } = c as unknown as { sqlite3_errstr: (code: number) => number };
  for (const code of [...Array(27).keys(), 516, 517, 2067])
    assert.equal(describeCode(code), heap.cString(errstr(code)));
});

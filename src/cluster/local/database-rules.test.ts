import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { DatabaseRules } from './database-rules.ts';

test('a misquoted copy warns for each database and statement, at most once a minute', () => {
  let now = 0;
  let count = 0;
  const options = { logger: silentLogger, onSqlWarning: () => void count++ };
  const rules = new DatabaseRules(options, { now: () => now });
  const countAfter = (group: number, statement: string): number => {
    rules.configure(group, `shop-${group}`, {});
    rules.of(group).notice({ kind: 'misquoted copy', column: 'role', statement });
    return count;
  };
  assert.equal(countAfter(1, 'a'), 1);
  assert.equal(countAfter(1, 'b'), 2);
  assert.equal(countAfter(2, 'a'), 3);
  now = 59_999;
  assert.equal(countAfter(1, 'a'), 3);
  now = 60_000;
  assert.equal(countAfter(1, 'a'), 4);
});

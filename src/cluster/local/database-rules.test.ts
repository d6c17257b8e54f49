import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { WatchedProblems } from '../../base/pure/problems/list.suite.ts';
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

test('a copy that may have written wrong rows is a loss, which quotes no SQL', () => {
  const problems = new WatchedProblems();
  const rules = new DatabaseRules(problems, problems.clock);
  rules.configure(1, 'shop', {});
  rules.of(1).notice({ kind: 'misquoted copy', column: 'secret', statement: 'secret' });
  rules.of(1).notice({ kind: 'lost trigger', statement: 'secret' });
  assert.match(problems.of('misquoted-copy'), /^(?!.*secret).*shop.*own name/);
  assert.match(problems.of('lost-trigger'), /^(?!.*secret).*shop.*triggers/);
});

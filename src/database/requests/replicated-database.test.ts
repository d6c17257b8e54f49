import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { Settle } from '../../base/pure/settle.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { STATEMENTS_MAX } from '../../sqlite/request/limits.ts';
import { type DatabaseParts, ReplicatedDatabase } from './replicated-database.ts';
import { NO_BOUNDS } from './request.ts';
import type { WrittenReply } from './write.ts';

const SELECT = { sql: 'SELECT 1', positional: [], named: [] };

test('execute() and query() reject a request over a limit before running it', async () => {
  const nothing = new Proxy(
    {},
    { get: (_, part) => assert.fail(`unexpected use of ${String(part)}`) },
  );
  const database = new ReplicatedDatabase(nothing as DatabaseParts);
  const statements = Array.from({ length: STATEMENTS_MAX + 1 }, () => SELECT);
  const work: Work = { statements, transaction: false, rows: true, format: 1 };
  const common = { work, timeoutMs: 1000, forward: true };
  const refusal = { code: 'too-large', message: /100001 statements: the limit is 100000/ };
  await assert.rejects(database.execute(common), refusal);
  for (const level of ['none', 'weak', 'linearizable', 'strong'] as const)
    await assert.rejects(database.query({ ...NO_BOUNDS, ...common, level }), refusal);
});

test('execute() at its memory limit rejects large requests but accepts small ones', async () => {
  const waiting: Settle<WrittenReply>[] = [];
  const writes = { write: (_: unknown, settle: Settle<WrittenReply>) => waiting.push(settle) };
  const parts = { writes, clock: new ManualClock() } as unknown as DatabaseParts;
  const database = new ReplicatedDatabase(parts);
  const execute = (positional: readonly Value[]): Promise<unknown> => {
    const statements = [{ ...SELECT, positional }];
    const work: Work = { statements, transaction: false, rows: true, format: 1 };
    return database.execute({ work, timeoutMs: 1000, forward: true });
  };
  const large = [new Uint8Array(16_000_000)];
  const first = Array.from({ length: 33 }, () => execute(large));
  await assert.rejects(execute(large), { code: 'overloaded' });
  const small = execute([1n]);
  for (const { reject } of waiting) reject(new QuorliteError('timeout', 'late'));
  for (const ended of [...first, small]) await assert.rejects(ended, { code: 'timeout' });
  void execute(large);
  assert.equal(waiting.length, 35);
});

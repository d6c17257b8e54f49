import assert from 'node:assert/strict';
import { test } from 'node:test';

import { answering, FakeShell, statementsOf } from './fake-shell.suite.ts';
import { TypedLines } from './typed-lines.ts';

test('an error before a BEGIN on its line does not let the next lines commit', async () => {
  await using fake = await FakeShell.start(answering(() => []));
  const lines = new TypedLines(fake.shell, false);
  await assert.rejects(lines.take('ROLLBACK; BEGIN; DELETE FROM a;'), /no transaction is active/);
  await lines.take('DELETE FROM b;');
  assert.deepEqual(fake.server.seen.flatMap(statementsOf), []);
  await assert.rejects(lines.take('COMMIT;'), /discarded after an earlier error/);
  await assert.rejects(lines.take('ROLLBACK; BEGIN; DELETE FROM a; COMMIT;'), /no transaction/);
  await lines.take('DELETE FROM c;');
  assert.deepEqual(fake.server.seen.flatMap(statementsOf), ['DELETE FROM c;']);
});

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';

import { answering, FakeShell } from '../../shell/fake-shell.suite.ts';
import { errorLine, runLines } from './lines.ts';

for (const failing of ['.nonsense', 'BEGIN']) {
  test(`runLines() keeps a transaction open when ${failing} fails inside it`, async (t) => {
    await using fake = await FakeShell.start(answering(() => []));
    const { mock } = t.mock.method(fake.shell.client, 'run');
    const script = `BEGIN\nUPDATE debit;\n${failing}\nUPDATE credit;\nCOMMIT\n`;
    await runLines(fake.shell, Readable.from([script]));
    assert.deepEqual(
      mock.calls.map((call) => call.arguments[0]),
      [['UPDATE debit;', 'UPDATE credit;']],
    );
  });
}

test('errorLine() escapes the control characters of a name', () => {
  const line = errorLine(new Error('no such table: a\u001bb'));
  assert.equal(line.at(-1), ' no such table: a\\x1bb\n');
});

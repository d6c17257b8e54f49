import assert from 'node:assert/strict';
import { test } from 'node:test';

import { unprotectedProblem } from '../base/pure/problems/views.ts';
import { report } from './doctor/finding.ts';
import { found } from './doctor/listed.ts';
import { describeFailure } from './failure.ts';
import { prettyLine } from './logger.ts';
import { columnLines, print } from './output.ts';

const NAME = 'a\u001B[2J\u009Bb';
const SHOWN = String.raw`a\x1b[2J\x9bb`;

test('print() escapes control characters, and its JSON keeps their value', (t) => {
  const write = t.mock.method(process.stdout, 'write', () => true);
  for (const json of [false, true]) print({ json }, [NAME], [`${NAME}\nok`]);
  write.mock.restore();
  assert.deepEqual(
    write.mock.calls.map((call) => call.arguments[0]),
    [`${SHOWN}\\nok\n`, '["a\\u001b[2J\\u009bb"]\n'],
  );
});

test("a file's name adds no line to the report of doctor", (t) => {
  const log = t.mock.method(console, 'log', () => {});
  const problem = unprotectedProblem({
    path: `${NAME}\nok`,
    reason: 'r',
    remedy: `Move ${NAME}\n`,
  });
  report([found(problem)], { json: false, strict: false });
  assert.deepEqual(String(log.mock.calls[0]?.arguments[0]).match(/\p{Cc}/gu), ['\n', '\n', '\n']);
});

test('tables, errors and log lines escape control characters', () => {
  assert.deepEqual(
    columnLines([
      ['a', 'b'],
      ['\t', 'c'],
    ]),
    ['a   b', '\\t  c'],
  );
  assert.equal(describeFailure(new Error(NAME)), SHOWN);
  assert.equal(prettyLine('info', NAME, { path: NAME }).split(SHOWN).length, 3);
});

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

import { capture } from '../base/system/stdio.suite.ts';
import { FakeServer } from '../sdk/remote/fake-server.suite.ts';
import { ROW_MODES } from './options.ts';
import { run } from './run.ts';
import { answering } from './shell/fake-shell.suite.ts';

const NAME = 'a\x1b[2J\x9b\u202eb';
const ESCAPED = /a\\+(?:x1b|u001b)\\?\[2J\\+x9b\\u202eb/;
const COLOURS = /\x1b\[(?:2|22|36|39)m/g;

/** Runs a command of the shell against a node whose every answer has the name. */
async function shown(kind: 'terminal' | 'pipe', ...args: readonly string[]): Promise<string> {
  await using server = await FakeServer.start(answering(() => [[NAME]]));
  using output = capture('stdout', kind);
  assert.equal(await run(['shell', server.url, ...args]), 0);
  return output.text();
}

const COMMANDS = [
  ...['.tables', '.schema', '.indexes'].map((command) => ['--command', command]),
  ...ROW_MODES.map((mode) => ['--mode', mode, '--command', 'SELECT 1']),
];

test("the shell sends no control character of a user's text to a terminal", async () => {
  for (const args of COMMANDS) {
    const text = (await shown('terminal', ...args)).replaceAll(COLOURS, '');
    assert.match(text, ESCAPED, args.join(' '));
    assert.doesNotMatch(text, /[\x1b\x9b\u202e]/, args.join(' '));
  }
});

test('the shell gives a pipe the exact text', async () => {
  assert.equal(await shown('pipe', '--command', '.tables'), `${NAME}\n`);
  assert.equal(await shown('pipe', '--mode', 'list', '--command', 'SELECT 1'), `${NAME}\n`);
});

test('an error about the command line escapes the word that it quotes', async () => {
  using errors = capture('stderr', 'terminal');
  assert.equal(await run([NAME]), 2);
  assert.match(errors.text(), ESCAPED);
});

test('the stack of an uncaught exception is escaped', () => {
  const crash = `new Error('outer', { cause: new Error(${JSON.stringify(NAME)}) })`;
  const script = `process.stdout.write = () => void Promise.reject(${crash});
    process.argv = ['node', 'quorlite', '--version'];
    await import(${JSON.stringify(import.meta.resolve('./main.ts'))});`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script]);
  assert.equal(status, 1);
  assert.match(String(stderr), /Error: outer\n +at /);
  assert.match(String(stderr), ESCAPED);
  assert.doesNotMatch(String(stderr), /[\x1b\x9b\u202e]/);
});

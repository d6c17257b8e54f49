import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Command, Option } from 'commander';

import { parseArguments } from '../compat/rqlited/arguments.ts';
import { makeProgram } from '../run.ts';

function flagsOf(command: Command): Option[] {
  return [
    ...command.options.filter(({ required }) => required),
    ...command.commands.flatMap(flagsOf),
  ];
}

test('no command drops the value of a repeated flag silently', (t) => {
  const warnings: string[] = [];
  t.mock.method(console, 'error', (text: string) => warnings.push(text));
  const flags = flagsOf(makeProgram(() => {}));
  assert.ok(flags.some(({ long }) => long === '--path'));
  for (const flag of flags) {
    const repeat = (): unknown => flag.parseArg?.('second', 'first');
    if (flag.flags.endsWith('…>')) assert.equal(repeat(), 'first,second');
    else if (flag.long === '--volume' || flag.long === '--path')
      assert.throws(repeat, /more than once: this command takes only one/);
    else {
      assert.equal(repeat(), 'second');
      const expected = `quorlite: ${flag.long} is given more than once. Only its last value counts`;
      assert.equal(warnings.pop(), expected);
    }
    flag.parseArg?.('same', 'same');
    assert.deepEqual(warnings, []);
  }
});

test('a repeated flag in the style of Go warns too', (t) => {
  const { mock } = t.mock.method(console, 'error', () => {});
  assert.equal(parseArguments(['-a=1', '-a', '2'], () => false).flags.get('a'), '2');
  assert.equal(mock.callCount(), 1);
});

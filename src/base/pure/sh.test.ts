import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { fileOperand, sh } from './sh.ts';
import { hasControls } from './visible.ts';

test('sh leaves ordinary names, paths and numbers as they are', () => {
  assert.equal(
    sh`x --db ${'café'} ${'/a/b-1.db'}=${7} '${'a'}/b'`,
    "x --db café /a/b-1.db=7 'a/b'",
  );
  assert.equal(sh`x ${['a', 'b c']} ${[]} ${''} "d  e"`, `x a 'b c' '' "d  e"`);
});

test('sh ends the options before a value that begins with a dash', () => {
  assert.equal(sh`set ${'-v'} --mode run --force`, 'set --mode run --force -- -v');
  assert.equal(sh`copy ${['a', '-b']} --at ${'-1'} ${'c'}`, 'copy a --at -1 -- -b c');
  assert.equal(sh`set --mode=${'-a'} ${'-v'} 'x -y'`, "set --mode=-a -- -v 'x -y'");
  assert.equal(sh`set ${'-v'} ${new Map([['a', '*']])}`, "set --a='*' -- -v");
  assert.equal(sh`get --volume ${'-v'} a${'-b'}`, 'get --volume -v a-b');
});

test('fileOperand() spells a path that could mean something else', () => {
  const paths = ['-', '-a', 'file:a', ':memory:'];
  for (const path of paths) assert.equal(fileOperand(path), `./${path}`);
  assert.equal(fileOperand('a/-b'), 'a/-b');
});

test('a shell reads each value of sh as it was, and a terminal can show the command', async () => {
  const unit = fc.constantFrom(...Array.from('a7é😀 \'"\\$`;&|<>()*?[]{},~#!=-\n\t\x1b\x9b\u202e'));
  const values = await fc.sample(fc.string({ unit }), { numRuns: 300, seed: 1 });
  const commands = values.map((one) => sh`show --a ${one} 'b${one}' "c${one}"`);
  assert.deepEqual(commands.filter(hasControls), []);
  const script = [String.raw`show() { shift; printf '%s\0' "$@"; }`, ...commands].join('\n');
  const read = execFileSync('bash', ['-s'], { input: script, encoding: 'utf8' }).split('\0');
  assert.deepEqual(read, [...values.flatMap((one) => [one, `b${one}`, `c${one}`]), '']);
});

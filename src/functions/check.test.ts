import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkExports } from './check.ts';

const step = (): void => {};

test('checkExports() takes functions, and objects with options', () => {
  const call = (text: string): string => text;
  const total = { start: 0, step, directOnly: undefined };
  const found = checkExports({ plain: call, pure: { call, deterministic: true }, total });
  assert.deepEqual(
    [...found],
    [
      ['plain', { call }],
      ['pure', { call, deterministic: true }],
      ['total', total],
    ],
  );
});

test('checkExports() names the export that is wrong, and why', () => {
  const refused: [exported: Record<string, unknown>, message: RegExp][] = [
    [{}, /^the module has no exports$/],
    [{ version: 7 }, /^export "version": it must be a function, or an object with "call" or/],
    [{ nothing: null }, /^export "nothing": it must be a function/],
    [{ default: step }, /^export "default": use a named export for each function$/],
    [{ low: step, LOW: step }, /^export "LOW": another export has the same name/],
    [{ a: { call: step, determinstic: true } }, /^export "a": unknown option "determinstic"; /],
    [{ a: { call: step, step } }, /unknown option "step"/],
    [{ a: { step: 'x' } }, /^export "a": "step" must be a function$/],
    [{ a: { call: step, varargs: 1 } }, /^export "a": "varargs" must be a boolean$/],
    [
      { a: { call: step, integers: 'big' } },
      /^export "a": "integers" must be "number" or "bigint"/,
    ],
  ];
  for (const [exported, message] of refused)
    assert.throws(() => checkExports(exported), { code: 'configuration', message });
});

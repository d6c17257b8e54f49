import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkExports } from './check.ts';

const step = (): void => {};

test('checkExports() accepts plain functions, and objects with options', () => {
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

test('checkExports() reports which export is invalid, and why', () => {
  const refused: [exported: Record<string, unknown>, message: RegExp][] = [
    [{}, /^the module has no exports$/],
    [{ version: 7 }, /^export "version" must be a function, or an object with "call" or/],
    [{ nothing: null }, /^export "nothing" must be a function/],
    [{ default: step }, /^export "default" is not supported\. Export each function by name$/],
    [{ low: step, LOW: step }, /^export "LOW" differs from another export only in letter case/],
    [
      { a: { call: step, determinstic: true } },
      /^export "a" has an unknown option "determinstic"; /,
    ],
    [{ a: { call: step, step } }, /unknown option "step"/],
    [{ a: { step: 'x' } }, /^export "a" must have a function as its "step" property$/],
    [
      { a: { call: step, varargs: 1 } },
      /^export "a" must have a boolean as its "varargs" property$/,
    ],
    [
      { a: { call: step, integers: 'big' } },
      /^export "a" must set "integers" to "number" or "bigint"/,
    ],
  ];
  for (const [exported, message] of refused)
    assert.throws(() => checkExports(exported), { code: 'configuration', message });
});

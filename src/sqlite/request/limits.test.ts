import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Condition, Statement, Work } from './command.ts';
import { decodeWork } from './decode.ts';
import { encodeWork } from './encode.ts';
import {
  checkWork,
  CONDITION_DEPTH_MAX,
  PARAMETERS_MAX,
  STATEMENTS_MAX,
  WORK_BYTES_MAX,
} from './limits.ts';

const SELECT: Statement = { sql: 'SELECT 1', positional: [], named: [] };

/** A request with these statements. */
function workOf(...statements: readonly Statement[]): Work {
  return { statements, transaction: false, rows: false, format: 1 };
}

/** Returns a request with one statement whose only parameter is `text`. */
function withText(text: string): Work {
  return workOf({ ...SELECT, positional: [text] });
}

test('checkWork() accepts the same maximum sizes as decodeWork()', () => {
  const free = WORK_BYTES_MAX - encodeWork(withText('x'.repeat(2 ** 21))).length + 2 ** 21;
  const largest = [
    workOf(...Array.from({ length: STATEMENTS_MAX }, () => SELECT)),
    workOf({ ...SELECT, positional: Array.from({ length: PARAMETERS_MAX }, () => null) }),
    withText('x'.repeat(free)),
  ];
  for (const work of largest) {
    checkWork(work);
    assert.notEqual(decodeWork(encodeWork(work)), null);
  }
  assert.throws(() => {
    checkWork(withText('x'.repeat(free + 1)));
  }, /16777217 bytes: the limit is 16777216\. /);
});

test('checkWork() and decodeWork() have the same nesting limit for conditions', () => {
  const nested = (depth: number): Work => {
    let condition: Condition = { kind: 'autocommit' };
    for (let at = 1; at < depth; at++) condition = { kind: 'not', condition };
    return workOf({ ...SELECT, condition });
  };
  const deepest = nested(CONDITION_DEPTH_MAX);
  checkWork(deepest);
  assert.deepEqual(decodeWork(encodeWork(deepest)), deepest);
  const deeper = nested(CONDITION_DEPTH_MAX + 1);
  assert.equal(decodeWork(encodeWork(deeper)), null);
  assert.throws(() => {
    checkWork(deeper);
  }, /51 nested conditions: the limit is 50\. /);
});

test('checkWork() reports the limits on statements and parameters', () => {
  const many = Array.from({ length: PARAMETERS_MAX }, () => 1n);
  const requests: readonly (readonly [Work, RegExp])[] = [
    [
      workOf(...Array.from({ length: STATEMENTS_MAX + 1 }, () => SELECT)),
      /100001 statements: the limit is 100000\. /,
    ],
    [
      workOf(SELECT, { ...SELECT, positional: many, named: [['a', 1n]] }),
      /32767 parameters: the limit is 32766\. /,
    ],
  ];
  for (const [work, message] of requests)
    assert.throws(
      () => {
        checkWork(work);
      },
      { code: 'too-large', message },
    );
});

test('checkWork() counts a lone UTF-16 surrogate as 3 encoded bytes', () => {
  const half = '\uD800'.repeat(WORK_BYTES_MAX / 2);
  for (const work of [withText(half), workOf({ ...SELECT, sql: half })])
    assert.throws(
      () => {
        checkWork(work);
      },
      { code: 'too-large', message: /2516\d{4} bytes/ },
    );
});

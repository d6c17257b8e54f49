import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { Pattern } from '../../base/pure/regexp.ts';
import { nullIf } from '../../base/system/failures.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { checkSinks, DEFAULT_SINK } from '../../sqlite/request/sink-settings.ts';
import { ValueRow } from '../../sqlite/result/value-row.ts';
import { encodeTable } from '../../sqlite/rows/table.ts';
import { ChangesWriter } from '../../sqlite/rows/writer.ts';
import { Delivery } from './delivery.ts';
import { Progress } from './progress.ts';

const HARD = `${'a'.repeat(60)}!`;

interface Outcome {
  readonly sent: readonly string[];
  readonly transactions: number;
  readonly error: string;
  readonly index: number;
}

/** Delivers an entry with a transaction for each of the tables, until it is sent or has failed. */
async function deliver(match: string, names: readonly string[]): Promise<Outcome> {
  const writer = new ChangesWriter(1e9);
  const columns = [{ name: 'v', keyPlace: 0, isGenerated: false }];
  for (const name of names) {
    writer.insert({ bytes: encodeTable({ name, columns }), place: -1 }, 1n, new ValueRow([1]));
    writer.end();
  }
  const records = writer.take().map((bytes) => ({ index: 1, clockMs: 0, compression: 0, bytes }));
  const end = new AbortController();
  const sink = { ...DEFAULT_SINK, url: 'stdout:', match };
  const messages: string[] = [];
  let [reads, error] = [0, ''];
  const delivery = new Delivery({
    scope: { tolerate: nullIf },
    clock: SYSTEM_CLOCK,
    open: () =>
      Promise.resolve({
        send: ({ body }) => Promise.resolve(void messages.push(body)),
        close: () => Promise.resolve(),
      }),
    progress: new Progress(recordingLogger([]), { database: 'main', sink: 'out' }),
    changes: () => {
      if (++reads === 1) return Promise.resolve({ records, through: 1 });
      error = delivery.status.error;
      end.abort();
      return Promise.resolve({ records: [], through: 1 });
    },
    sink,
    source: { database: 'main', node: 'a', sink },
    place: { database: 'main', sinkId: 'a', directory: '' },
    save: () => Promise.resolve(),
  });
  await delivery.run(end.signal);
  const text = messages.join();
  const sent = Array.from(text.matchAll(/"table":"([^"]*)"/g), ([, name]) => String(name));
  const transactions = text.split('"changes":').length - 1;
  return { sent, transactions, error, index: delivery.status.index };
}

test("a plain Pattern matches what JavaScript's engine matches without the flag u", async () => {
  const pieces = String.raw`a a b K s é 😀 . ^ $ | ( ( (?: (?<n> ) ) ) * + ? *? {2} {1,} {0,2} {,2}
    { } ] [ab] [^a] [^] [] [\w-a] [😀] [\c] [\1] [^K] \b \B \d \W \s \p{L} \u{2} \u0061 \x61 \x
    \u \c \cJ \012 \0 \08 \- \/ \e \ud83d`.split(/\s+/);
  const source = fc.string({ unit: fc.constantFrom(...pieces), maxLength: 6 });
  const unit = fc.constantFrom(
    ...'a a b k S é É 😀 \n { } ] - 1 uu x p{L} \\c ſ \u212a'.split(' '),
  );
  const names = fc.array(fc.string({ unit, maxLength: 5 }), { minLength: 12, maxLength: 12 });
  const flag = fc.constantFrom('', 'i', 'm', 's');
  const free = (): void => {};
  let compared = 0;
  const property = fc.property(source, flag, names, (source, flags, names) => {
    const compile = () =>
      new Pattern(flags === '' ? source : `(?${flags})${source}`, free, 'plain');
    let expected: RegExp;
    try {
      expected = new RegExp(source, flags);
    } catch {
      return assert.throws(compile, /malformed pattern/);
    }
    const pattern = compile();
    for (const name of names) assert.equal(pattern.test(name, free), expected.test(name), name);
    compared++;
  });
  await fc.assert(property, { seed: 3, numRuns: 3000 });
  assert(compared > 1000, String(compared));
});

test('a sink sends the tables that match, and no empty transactions', async () => {
  const names = ['Users', 'users_old', 'tmp_a', 'abab'];
  const cases: Readonly<Record<string, readonly string[]>> = {
    '(?i)^users$': ['Users'],
    '^(?!tmp_)': ['Users', 'users_old', 'abab'],
    '(?<=_)old': ['users_old'],
    '^(ab)\\1$': ['abab'],
    [`^(?:${'other|'.repeat(2000)}tmp_a)$`]: ['tmp_a'],
  };
  for (const [match, sent] of Object.entries(cases)) {
    const expected = { sent, transactions: sent.length, error: '', index: 1 };
    assert.deepEqual(await deliver(match, names), expected);
  }
});

test('a sink matches a pattern that makes other engines backtrack', async () => {
  assert.deepEqual((await deliver('^(a+)+$', [HARD, 'aa'])).sent, ['aa']);
  // These are too much work for the main thread: the first to compile, the second to match.
  assert.deepEqual((await deliver(`^(a+)+$|${'b'.repeat(500)}`, [HARD, 'aa'])).sent, ['aa']);
  assert.deepEqual((await deliver('(a+)+.{999}b|^aa$', ['a'.repeat(3000), 'aa'])).sent, ['aa']);
});

test('a sink reports a pattern that exceeds a limit, and skips no change', async () => {
  let isMainThreadFree = false;
  setImmediate(() => (isMainThreadFree = true));
  const slow = await deliver('^(?=(a+)+$)', ['aa', HARD]);
  assert.match(slow.error, /^Cannot match the table "a+!" .* takes more than 1000 ms\. Simplify/);
  assert.deepEqual([slow.sent, slow.index, isMainThreadFree], [[], 0, true]);
  const deep = await deliver(`${'(?='.repeat(15_000)}a${')'.repeat(15_000)}`, ['a']);
  assert.match(deep.error, /nested more than 1000 deep/);
  assert.match((await deliver('(', ['a'])).error, /malformed pattern: unterminated group/);
  assert.throws(() => checkSinks({ a: { match: 'a'.repeat(65_537) } }), /more than 65536 char/);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Item, KeyValue } from '../../src/programs/key-value/index.ts';

/** Formats an item as `version:value`. */
export function shown({ version, value }: Item): string {
  return `${version}:${value && Buffer.from(value).toString('latin1')}`;
}

/** The numbers from 1 to `count`. */
export function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, at) => at + 1);
}

/**
 * Declares the tests shared by the two CRAQ backends (SQL tables and key-value stores). `kv`
 * returns the client with the given index.
 */
export function testOperations(kv: (at: number) => KeyValue): void {
  testValues(kv);
  testConcurrency(kv);
}

function testValues(kv: (at: number) => KeyValue): void {
  test('versions increase by one, even across a delete, and values are bytes', async () => {
    assert.equal(shown(await kv(0).read('a')), '0:null');
    assert.equal(await kv(0).append('a', Uint8Array.of(0, 255)), 1);
    assert.equal(await kv(1).prepend('a', '\0<'), 2);
    assert.equal(await kv(2).append('a', '>'), 3);
    for (const how of [
      { maxLag: 0 },
      {},
      { version: 3 },
      { eventual: true },
      { maxStalenessMs: 1 },
    ]) {
      assert.equal(shown(await kv(0).read('a', how)), '3:\0<\0ÿ>');
    }
    await assert.rejects(kv(0).read('a', { version: 4 }), /does not exist.*version is 3/);
    await assert.rejects(kv(0).read('a', { version: 2 }), /was replaced/);
    assert.equal(await kv(0).delete('a'), 4);
    assert.deepEqual(await kv(1).readAll(), []);
    assert.equal(await kv(1).testAndSet('a', 0, 'x'), null);
    await kv(2).write('a', '');
    await kv(0).append('a', '');
    assert.deepEqual((await kv(2).readAll()).map(shown), ['6:']);
  });

  test('increment and decrement accept only safe decimal integers', async () => {
    assert.equal(await kv(0).decrement('n', 5), -5);
    assert.equal(await kv(2).increment('n', 2 ** 53 - 1), 2 ** 53 - 6);
    assert.equal(await kv(1).increment('n', 5), 2 ** 53 - 1);
    await assert.rejects(kv(0).increment('n'), /Cannot increment/);
    await assert.rejects(kv(0).increment('n', 0.5), /must be an integer/);
    for (const text of [
      '',
      'x',
      '01',
      '-0',
      '1.0',
      '1\0',
      '-9223372036854775808',
      `${-(2 ** 53)}`,
    ]) {
      const version = await kv(0).write('n', text);
      await assert.rejects(kv(2).increment('n'), /Cannot increment/, text);
      assert.equal(shown(await kv(1).read('n')), `${version}:${text}`);
    }
  });

  test('keys and values have size limits, and a listing continues after a full page', async () => {
    for (const key of ['', 'a\0', '\uD800', 'k'.repeat(1025)]) {
      await assert.rejects(kv(0).write(key, 'x'), /a key must be a string/);
    }
    const keys = ['{l}'.padEnd(1024, 'k'), '{l}\uFFFD', '{l}😀'] as const;
    for (const key of keys) await kv(0).write(key, new Uint8Array(key === keys[0] ? 2 ** 20 : 1));
    await assert.rejects(kv(0).append(keys[0], 'x'), { code: 'too-large' });
    assert.deepEqual(
      (await kv(2).readAll()).map(({ key }) => key),
      ['a', 'n', ...keys],
    );
    await kv(0).delete(keys[0]);
  });
}

function testConcurrency(kv: (at: number) => KeyValue): void {
  test('a transaction is atomic and reads its own writes', async () => {
    const add = { kind: 'append', key: '{t}a', value: 'x' } as const;
    const sets = {
      compare: [{ key: '{t}a', version: 0 }],
      write: [add, add],
      read: ['{t}a', '{t}b'],
    };
    const result = await kv(2).transact(sets);
    assert.deepEqual(result?.versions, [1, 2]);
    assert.deepEqual(result.items.map(shown), ['2:xx', '0:null']);
    assert.equal(await kv(1).transact(sets), null);
    const write = [add, { kind: 'increment', key: '{t}a', by: 1 }] as const;
    await assert.rejects(kv(0).transact({ write }), /Cannot increment/);
    assert.equal(await kv(0).append('{t}a', 'y'), 3);
    assert.equal(shown(await kv(0).read('{t}a')), '3:xxy');
  });

  test('C10: of concurrent test-and-sets on one version, exactly one succeeds', async () => {
    for (const version of upTo(4)) {
      const all = await Promise.all(
        upTo(12).map((at) => kv(at).testAndSet('lock', version - 1, `${at}`)),
      );
      assert.deepEqual(
        all.filter((one) => one !== null),
        [version],
      );
      assert.equal(shown(await kv(version).read('lock')), `${version}:${all.indexOf(version) + 1}`);
    }
  });

  test('C15: concurrent writes get consecutive versions, and later reads see them', async () => {
    const versions = await Promise.all(
      upTo(60).map(async (at) => {
        const version = await kv(at).write('hot', `${at}`);
        assert.ok((await kv(at + 1).read('hot')).version >= version);
        return version;
      }),
    );
    assert.deepEqual(
      versions.toSorted((a, b) => a - b),
      upTo(60),
    );
    assert.equal(shown(await kv(0).read('hot')), `60:${versions.indexOf(60) + 1}`);
  });
}

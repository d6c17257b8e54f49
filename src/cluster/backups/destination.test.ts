import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { contentOf } from '../objects/object-store.ts';
import { S3Error } from '../objects/s3.ts';
import type { Ancestry } from './ancestry.ts';
import { BackupDestination, type BackupStore } from './destination.ts';
import { fingerprintOf, withFingerprint } from './fingerprint.ts';

const RECORD = 'db.newest.json';
const TIME = '2026-01-01T00:00:00.000Z';
const TIME_MS = Date.parse(TIME);
const NO_ANCESTRY: Ancestry = { clusters: [], backup: null };
const REFUSAL = /is not replaced\. Move it .*destination of its own/;

/** The record as release 0.8 writes it. */
const OLD_RECORD = `{"object":"db","source":"a-1","index":7,"time":"${TIME}"}`;

/** Objects in memory. `onCall` runs before and after the effect of each call. */
class Site {
  objects: Map<string, string>;
  /** The objects with this content are in cold storage. */
  cold: string | null = null;
  onCall: (call: string, phase: 'before' | 'after') => void = () => {};

  constructor(objects: Record<string, string> = {}) {
    this.objects = new Map(Object.entries(objects));
  }

  destination(cluster: string, ancestry = NO_ANCESTRY): BackupDestination {
    const store: BackupStore = {
      place: 'test',
      has: (name) => this.#call('has', () => this.objects.has(name)),
      get: (name, { offset, bytes } = { offset: 0, bytes: Infinity }) =>
        this.#call('get', () => {
          const text = this.objects.get(name);
          if (text === this.cold) throw new S3Error(403, '<Code>InvalidObjectState</Code>');
          return text === undefined ? null : Buffer.from(text.slice(offset, offset + bytes));
        }),
      put: async (name, content) => {
        const first = await content.read({ offset: 0, bytes: 1 });
        if (name !== RECORD) await this.#call('upload', () => {});
        const rest = await content.read({ offset: 1, bytes: content.bytes - 1 });
        await this.#call('put', () => this.objects.set(name, String(Buffer.concat([first, rest]))));
      },
      clean: () => this.#call('clean', () => {}),
    };
    const options = { store, name: 'db', cluster, logger: silentLogger };
    return new BackupDestination({ ...options, ancestry: () => Promise.resolve(ancestry) });
  }

  backUp(cluster: string, text: string, { object = 'db', ancestry = NO_ANCESTRY } = {}) {
    const backup = { object, source: `${cluster}-1`, index: 9, time: TIME };
    return this.destination(cluster, ancestry).store(backup, contentOf(Buffer.from(text)));
  }

  async refuses(...given: Parameters<Site['backUp']>): Promise<void> {
    const before = new Map(this.objects);
    await assert.rejects(this.backUp(...given), REFUSAL);
    assert.deepEqual(this.objects, before);
  }

  async #call<T>(call: string, effect: () => T): Promise<T> {
    this.onCall(call, 'before');
    const result = effect();
    this.onCall(call, 'after');
    return await Promise.resolve(result);
  }
}

async function restoredFrom(object: string, text: string, atMs = TIME_MS): Promise<Ancestry> {
  const fingerprint = await fingerprintOf(contentOf(Buffer.from(text)));
  return { clusters: [], backup: { object, fingerprint, atMs } };
}

test('store() continues the backups of release 0.8, and writes a record of this form', async () => {
  const site = new Site({ db: 'old', [RECORD]: OLD_RECORD });
  assert.equal((await site.destination('a').newest())?.index, 7);
  await site.backUp('a', 'new');
  assert.deepEqual(Object.fromEntries(site.objects), {
    db: 'new',
    [RECORD]:
      `{"format":1,"object":"db","source":"a-1","index":9,"time":"${TIME}","fingerprints":` +
      '["3-9b21ec9dbe3dec76be9c39f673c8c8971f023be79e02aa3ad1f717aa00afb41c"]}',
  });
});

test("store() replaces neither a user's file nor another cluster's backup or record", async () => {
  await new Site({ db: 'theirs' }).refuses('a', 'ours');
  await new Site({ db: 'theirs', [RECORD]: OLD_RECORD }).refuses('b', 'ours');
  await new Site({ [RECORD]: OLD_RECORD }).refuses('b', 'ours', { object: '20260101000000_db' });
  for (const record of ['', '{"obj', 'null', '{}', '{"object":"db","fingerprints":7}'])
    await new Site({ [RECORD]: record }).refuses('a', 'ours');
  await new Site({ [RECORD]: OLD_RECORD.replace('{', '{"format":2,') }).refuses('a', 'ours');
});

test('a file that takes the place of a backup is noticed, and stays', async () => {
  const ours = 'x'.repeat(20_000);
  for (const theirs of ['', `y${ours.slice(1)}`, `${ours.slice(1)}y`, `${ours}x`, ours.slice(1)]) {
    const site = new Site();
    await site.backUp('a', ours);
    assert.notEqual(await site.destination('a').newest(), null);
    site.objects.set('db', theirs);
    assert.equal(await site.destination('a').newest(), null);
    await site.refuses('a', 'next');
  }
});

test('a successor continues the backups, unless its ancestor has written since', async () => {
  const after = (atMs: number): Ancestry => ({ clusters: [{ cluster: 'a', atMs }], backup: null });
  const site = new Site();
  await site.backUp('a', 'first');
  await site.refuses('b', 'second', { ancestry: after(TIME_MS - 1) });
  await site.backUp('b', 'second', { ancestry: after(TIME_MS) });
  await site.refuses('a', 'third');
});

test('a restored cluster replaces only the backup that it comes from', async () => {
  const ancestry = await restoredFrom('db', 'first');
  for (const record of [{}, { [RECORD]: OLD_RECORD }]) {
    await new Site({ db: 'later', ...record }).refuses('b', 'second', { ancestry });
    await new Site({ db: 'first', ...record }).backUp('b', 'second', { ancestry });
  }
  const [first, second, object] = [1, 2, 3].map((day) => `2026010${day}000000_db`);
  const site = new Site();
  await site.backUp('a', 'first', { object: first });
  await site.backUp('a', 'second', { object: second });
  await site.refuses('b', 'b', { object, ancestry: await restoredFrom(first, 'first', 0) });
  await site.backUp('b', 'b', { object, ancestry: await restoredFrom(first, 'first') });
});

test('store() goes on after any number of failures at any call', async () => {
  const ancestry = await restoredFrom('db', 'old');
  const failure = new Error('the store has failed');
  const starts = [{}, { db: 'old' }, { db: 'old', [RECORD]: OLD_RECORD }];
  for (const start of starts)
    for (const cluster of ['a', 'b'])
      for (let failing = 0; failing < 40; failing++) {
        const site = new Site(start);
        for (let round = 0; round < 12; round++) {
          let steps = 0;
          site.onCall = () => {
            if (steps++ === failing) throw failure;
          };
          await site.backUp(cluster, `round ${round}`, { ancestry }).catch((error: unknown) => {
            assert.equal(error, failure);
          });
        }
        site.onCall = () => {};
        await site.backUp(cluster, 'last', { ancestry });
        assert.equal(site.objects.get('db'), 'last');
      }
});

test('store() leaves a drive alone that appears after any write, or during an upload', async () => {
  const drives = [{ db: 'theirs' }, { db: 'theirs', [RECORD]: OLD_RECORD }];
  for (const drive of drives)
    for (const appearing of [1, 2, 3, 4]) {
      const site = new Site();
      await site.backUp('b', 'first');
      let writes = 0;
      site.onCall = (call, phase) => {
        if (phase === 'before' || call === 'get' || call === 'has') return;
        if (++writes === appearing) site.objects = new Map(Object.entries(drive));
      };
      const both = site.backUp('b', 'second').then(() => site.backUp('b', 'third'));
      await assert.rejects(both, REFUSAL);
      for (const [name, text] of Object.entries(drive)) assert.equal(site.objects.get(name), text);
    }
});

test('backups go on after the newest has moved to cold storage', async () => {
  for (const [first, second] of [
    ['db', 'db'],
    ['20260101000000_db', '20260102000000_db'],
  ] as const) {
    const site = new Site();
    await site.backUp('a', 'first', { object: first });
    site.cold = 'first';
    assert.equal((await site.destination('a').newest())?.object, first);
    await site.refuses('b', 'second', { object: second });
    await site.backUp('a', 'second', { object: second });
    assert.equal(site.objects.get(second), 'second');
  }
});

test('a leader goes on if the record of an earlier leader arrives late', async () => {
  const site = new Site();
  await site.backUp('a', 'earlier');
  const late = String(site.objects.get(RECORD));
  const leader = site.destination('a');
  const backup = { object: 'db', source: 'a-1', index: 10, time: TIME };
  await leader.store(backup, contentOf(Buffer.from('later')));
  site.objects.set(RECORD, late);
  assert.equal(await leader.newest(), null);
  await leader.store(backup, contentOf(Buffer.from('last')));
  assert.equal(site.objects.get('db'), 'last');
});

test('an earlier backup that arrives late does not count as the newest', async () => {
  const site = new Site();
  await site.backUp('a', 'earlier');
  await site.backUp('a', 'later');
  site.objects.set('db', 'earlier');
  assert.equal(await site.destination('a').newest(), null);
  await site.backUp('a', 'later');
  assert.equal((await site.destination('a').newest())?.index, 9);
});

test('a leader whose upload is answered late keeps the fingerprint of the next one', async () => {
  const next = new Site();
  await next.backUp('a', 'later');
  const site = new Site();
  site.onCall = (call, phase) => {
    const isUploaded = call === 'put' && phase === 'after' && site.objects.get('db') === 'earlier';
    if (isUploaded) site.objects = next.objects;
  };
  await site.backUp('a', 'earlier');
  await site.backUp('a', 'last');
  assert.equal(site.objects.get('db'), 'last');
});

test('a backup with a timestamp writes its record once, since B2 can swap two writes', async () => {
  const site = new Site();
  const records = new Set<string | undefined>();
  site.onCall = () => void records.add(site.objects.get(RECORD));
  await site.backUp('a', 'first', { object: '20260101000000_db' });
  assert.deepEqual([...records], [undefined, site.objects.get(RECORD)]);
});

test('withFingerprint() agrees with fingerprintOf(), however the bytes are cut', async () => {
  for (const size of [0, 1, 4096, 4097, 10_000])
    for (const pieceBytes of [1000, 4096, 5000]) {
      const all = Uint8Array.from({ length: size }, (_, at) => at % 251);
      const pieces = withFingerprint(
        (async function* () {
          for (let at = 0; at < size; at += pieceBytes)
            yield await Promise.resolve(all.subarray(at, at + pieceBytes));
        })(),
      );
      let step = await pieces.next();
      while (step.done !== true) step = await pieces.next();
      assert.equal(step.value, await fingerprintOf(contentOf(all)));
    }
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Scope } from '../../../base/system/scope.ts';
import { S3Error } from '../../objects/s3.ts';
import { numbered } from '../encrypted-store.ts';
import { Inventory } from '../inventory.ts';
import { isAlteredKeys } from '../keys.ts';
import { appendStep, beginLog, KEYS, memoryStore } from '../log.suite.ts';
import { Reader } from '../reader.ts';
import { openArchive } from '../restore.ts';
import { EarlyChecks } from './early-checks.ts';
import { readProgress, writeProgress } from './progress.ts';
import { ArchiveScrubber } from './scrubber.ts';
import { ObjectSizes } from './sizes.ts';

/** An archive of log objects, each of which replaces the only user. */
async function makeArchive(count = 40, refusal = new Error('denied')) {
  const objects = new Map<string, Uint8Array>();
  const plain = memoryStore(objects);
  const reads: string[] = [];
  const refused = new Set<string>();
  const cutOnce = new Set<string>();
  const get: typeof plain.get = (name, range) => {
    if (name.startsWith('log/')) reads.push(name);
    if (cutOnce.delete(name)) return Promise.resolve(new Uint8Array(2));
    return refused.has(name) ? Promise.reject(refusal) : plain.get(name, range);
  };
  const log = await beginLog({ ...plain, get });
  for (let number = 1; number <= count; number++)
    await appendStep(log, { users: [[`user${number}`, '{}']] });
  const { store } = log.output;
  const scope = new Scope({ clock: new ManualClock(), logger: silentLogger });
  const inventory = await Inventory.take(store);
  const newScrubber = () => new ArchiveScrubber(log, scope);
  return { plain, objects, reads, refused, cutOnce, log, store, inventory, newScrubber };
}

test('a pass reads each object once, although each share has another writer', async () => {
  const { reads, store, inventory, newScrubber } = await makeArchive();
  for (let share = 0; share < 4; share++) {
    assert.equal((await readProgress(store)).passedMs, null);
    await newScrubber().readShare(inventory, 0.25);
  }
  assert.deepEqual([reads.length, new Set(reads).size], [40, 40]);
  assert.notEqual((await readProgress(store)).passedMs, null);
});

test('one bad download alters no object', async () => {
  const { cutOnce, store, inventory, newScrubber } = await makeArchive();
  cutOnce.add(numbered('log', 3));
  await newScrubber().readShare(inventory, 1);
  assert.deepEqual([cutOnce.size, store.alterations], [0, 0]);
});

test('early checks back off while there is new damage, and read no faster', () => {
  const checks = new EarlyChecks();
  const found = [0, 5000, 15_000, 35_000, 65_000].map((begunAt, at) =>
    checks.afterCheck(begunAt, 30_000, at > 0 && at < 4),
  );
  assert.deepEqual(
    found.map(({ earlyMs }) => earlyMs / 1000),
    [5, 10, 20, 30, 5],
  );
  assert.deepEqual(
    found.map(({ shareMs }) => shareMs / 1000),
    [30, 5, 10, 20, 30],
  );
});

test('many refused objects come to count as altered, and hold up nothing', async () => {
  const { objects, refused, store, inventory, newScrubber } = await makeArchive(160);
  const scrubber = newScrubber();
  for (const name of inventory.below('log', 151)) refused.add(name);
  await scrubber.readShare(inventory, 1);
  assert.deepEqual([objects.has('probe/spare-keys'), store.alterations], [true, 0]);
  for (let share = 0; share < 4; share++) await scrubber.readShare(inventory, 1);
  assert.deepEqual([store.altered, scrubber.isSettled], [refused, true]);
});

test('a store that asks for fewer requests has lost no object', async () => {
  for (const refusal of [new S3Error(503, '<Code>SlowDown</Code>'), new S3Error(429, '')]) {
    const { refused, store, inventory, newScrubber } = await makeArchive(5, refusal);
    const scrubber = newScrubber();
    refused.add(numbered('log', 1));
    for (let share = 0; share < 5; share++) await scrubber.readShare(inventory, 1);
    assert.equal(store.alterations, 0);
    assert.match(String(scrubber.problem), /0+1 cannot be read/);
  }
});

test('a pass ends when the objects that failed in its last share have been read', async () => {
  const { refused, inventory, newScrubber } = await makeArchive();
  const scrubber = newScrubber();
  refused.add(numbered('log', 1));
  await scrubber.readShare(inventory, 1);
  assert.equal(scrubber.passedMs, null);
  refused.clear();
  await scrubber.readShare(inventory, 0.1);
  assert.notEqual(scrubber.passedMs, null);
});

test('a store that vanishes under a reader is a failure, and no damage', async () => {
  for (const usesSpare of [false, true]) {
    const { plain, objects, inventory, newScrubber } = await makeArchive();
    await newScrubber().readShare(inventory, 1);
    if (usesSpare) objects.delete(numbered('keys', 1));
    const { store, blobs } = await openArchive({ store: plain, keys: [] });
    await assert.rejects(store.get('base/none'), { code: 'corrupt' });
    objects.clear();
    const failure = { code: 'disk', message: /has vanished/ };
    await assert.rejects(store.get(numbered('log', 1)), failure);
    await assert.rejects(blobs.read({ id: 'a', length: 1, sum: 0 }, 0, Buffer.alloc(1)), failure);
  }
});

test('the spare of the keys stands in although the newest log object is damaged', async () => {
  const { plain, objects, inventory, newScrubber } = await makeArchive();
  await newScrubber().readShare(inventory, 1);
  for (const name of [numbered('keys', 1), numbered('log', 40)])
    objects.set(name, new Uint8Array(2));
  const { manifest, damage } = await openArchive({ store: plain, keys: [] });
  assert.equal(manifest.number, 39);
  assert.match(String(damage), /log\/0+40 is truncated/);
});

test('a refused object is only reported while the keys are refused too', async () => {
  const { objects, refused, store, inventory, newScrubber } = await makeArchive();
  const scrubber = newScrubber();
  refused.add(numbered('log', 1)).add(store.keys.name);
  objects.set(numbered('log', 30), new Uint8Array(2));
  for (let share = 0; share < 3; share++)
    await assert.rejects(scrubber.readShare(inventory, 1), /denied/);
  assert.deepEqual([...store.altered], [numbered('log', 30)]);
  assert.match(String(scrubber.problem), /0+1 cannot be read: denied/);
  assert.deepEqual([scrubber.isSettled, scrubber.passedMs], [false, null]);
  refused.clear();
  await scrubber.readShare(inventory, 0);
  assert.deepEqual([scrubber.isSettled, scrubber.problem], [true, null]);
});

test('the progress has these bytes', async () => {
  const { objects, log } = await makeArchive();
  await writeProgress(log.output, { position: 7, passedMs: 9, suspects: ['log/1'] });
  const text = '{"version":1,"position":7,"passedMs":9,"suspects":["log/1"]}';
  const hash = Buffer.from('55feed871544f9469e755dfa30a5674d', 'hex');
  assert.deepEqual(objects.get('probe/progress'), Buffer.concat([hash, Buffer.from(text)]));
});

test('a reader takes a lost header from the next object, but stops at two in a row', async () => {
  const { objects, log, store } = await makeArchive();
  await appendStep(log, {});
  objects.delete(numbered('log', 40));
  const bridged = await Reader.open(store);
  assert.deepEqual([bridged.manifest, bridged.damage], [log.manifest, null]);
  objects.delete(numbered('log', 39));
  const { manifest, hidesObjects } = await Reader.open(store);
  assert.deepEqual([manifest.number, hidesObjects], [38, true]);
});

test('a spare stands in for the keys or the only summary, but not in another archive', async () => {
  const { plain, objects, log, inventory, newScrubber } = await makeArchive();
  await log.summarize();
  await newScrubber().readShare(inventory, 1);
  const spare = Buffer.from(objects.get('probe/spare-keys') ?? []);
  assert.equal(spare.toString('latin1', 32), `\x01\x11keys/000000000001${KEYS}`);
  for (const name of inventory.below('log', 40)) objects.delete(name);
  for (const name of [numbered('keys', 1), numbered('index', 40)]) {
    const bytes = objects.get(name) ?? assert.fail();
    for (const damaged of [null, bytes.subarray(0, 9), bytes.with(30, Number(bytes[30]) ^ 2)]) {
      if (damaged === null) objects.delete(name);
      else objects.set(name, damaged);
      const { manifest, warnings } = await openArchive({ store: plain, keys: [] });
      assert.deepEqual(manifest, log.manifest);
      assert.match(warnings.join(), new RegExp(`^the object ${name} is [\\w ]+$`));
    }
    objects.set(name, bytes);
  }
  objects.set(numbered('keys', 1), Buffer.from(KEYS.replace('null', '"other"')));
  objects.set(numbered('log', 40), new Uint8Array(99));
  await assert.rejects(openArchive({ store: plain, keys: [] }), /it is encrypted/);
});

test('ObjectSizes compares a listing with the one before, and with the uploads since', () => {
  const sizes = new ObjectSizes();
  const changedIn = (listing: Record<string, number>): readonly string[] => {
    const { add, end } = sizes.compare();
    for (const [name, bytes] of Object.entries(listing)) add(name, bytes);
    return end().changed;
  };
  assert.deepEqual(changedIn({ same: 5, cut: 4_194_322 }), []);
  sizes.onUpload('uploaded', 7);
  assert.deepEqual(changedIn({ same: 5, cut: 9, uploaded: 0, new: 1 }), ['cut', 'uploaded']);
});

test('isAlteredKeys() tells damage from the keys of another archive', () => {
  const isAltered = (found: string): boolean => isAlteredKeys('keys/1', KEYS, found);
  for (let at = 0; at < KEYS.length; at++) {
    assert.ok(isAltered(KEYS.slice(0, at)));
    assert.ok(isAltered(`${KEYS.slice(0, at)}b${KEYS.slice(at + 1)}`));
  }
  assert.deepEqual([KEYS, KEYS.replace('a'.repeat(32), 'ab'.repeat(16))].map(isAltered), [
    false,
    false,
  ]);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeEntries } from '../../database/history/block.ts';
import { numbered } from './encrypted-store.ts';
import { appendStep, beginLog, folderWith, memoryStore, spanNamed } from './log.suite.ts';
import { ancestryInArchive, type Step } from './manifest.ts';
import { decodeHeader, readHeader } from './objects.ts';
import { Reader } from './reader.ts';

/** What release 0.8 has added to a log object. */
const ADDED = {
  appVersion: '2.0.0',
  mark: { serial: 1, hash: 'ab' },
  databases: { 'c-1': { ...folderWith([]), isLeftOut: true } },
} as const satisfies Partial<Step>;

const NAME = 'log/000000000001';

/** That object, as release 0.8 has written it. Later releases must read these bytes. */
const GOLDEN =
  '1QAAAGjnuLgmACO/fO9mL1oBFx8otS/9YBMA3QUA8owlHXA1agOFQxK7Ntk0Maz7qYEHYvUJBI3gLc4DqHpCz8Fw' +
  '515sbsWdC5ud4OaxLD3wdwQjQmHa5Dv3gcXl9mJQDAi/K5N4U6Bp8PY8ubbvvQI6SQBOiialliKJaOYiTXw7GO6s' +
  '2PDteWIpJqFo6k6+3RAgBVOTun0TUUzyey6ohgDduXMyHtiI3Iw7F3JJfTv6fbN5KXQnDQA7Uhgfx5rmwpg0ZB4B' +
  'VnkyWGgxFBOL6gir+rO5bVpLGQ==';

test('Reader reads the golden bytes of a left-out volume, a mark and a version', async () => {
  const objects = new Map<string, Uint8Array>();
  const { store } = (await beginLog(memoryStore(objects))).output;
  objects.set(NAME, Buffer.from(GOLDEN, 'base64'));
  const { manifest, damage } = await Reader.open(store);
  const { appVersion, marks: [mark] = [], databases } = manifest;
  assert.equal(damage, null);
  assert.deepEqual({ appVersion, mark, databases }, ADDED);
});

test('LogWriter writes the header of the golden bytes', async () => {
  const objects = new Map<string, Uint8Array>();
  const log = await beginLog(memoryStore(objects));
  await appendStep(log, ADDED);
  const { store } = log.output;
  // Another version of zstd may compress the same header differently.
  const [written] = await readHeader(store, NAME);
  const [golden] = decodeHeader(store, NAME, Buffer.from(GOLDEN, 'base64'));
  assert.deepEqual(written, golden);
});

const FORK = {
  parent: 'root',
  reason: 'recovery',
  sinceMs: 50,
  cut: { 'b-2': 40 },
  added: { root: ['shop'] },
} as const;

const CLOSED = {
  root: { through: 9, cluster: 'b', by: 'c', atMs: 60, settledMs: 70, isContained: true },
  '0123456789ab': { through: 4, cluster: null, by: 'c', atMs: 60, settledMs: null },
} as const;

const INHERITED = [['a1a2a3a4a5a6a7a8', 1]] as const;
const BASE = { index: 2, digest: 'd2'.repeat(16), clockMs: 55, settings: 0 };
const AT_BASE = { earlier: INHERITED, id: 'b1b2b3b4b5b6b7b8' };
const END = { index: 3, digest: 'd3'.repeat(16), clockMs: 65 };
const AT_END = { earlier: [...INHERITED, [AT_BASE.id, 2]], id: 'c1c2c3c4c5c6c7c8' } as const;

/** The first two log objects of a branch. Later releases must read these bytes. */
const GOLDEN_BRANCH = [
  'wwEAAO2/nezmPiFByBisCymka8IotS/9YFQCTQ0ANtlHIGBnqwMGlHqFzogYsfghSzRW4sYNnAYRzeLfywEGQWAX' +
    'OwA9AD8A6azdUdLl20Zenw9MBweY17pZXo8Gi1l+zV0fmTmIeDov9qHBupMuWa7aXnZF6VKAF62vX0+P3HK6dSd6' +
    'NIZfY48Xjus1eV0eowvU1bn50hno2OMrYszYXtGEAcxsc32MJFEs6Nb1B3t6S2Yaux7pBMxe69dgc/0DVyN5QeQB' +
    'uPhBuRyvbwjjOW6jiBBxfR7G3SInXjsogyqoRCGKoA6FdFmQ/rCGLWyyyBL2WLRXlPTIzcXlOzM+z6Kky45G5Eao' +
    'xXyIWoCDoZAghAMZ14dn7Ne2HwyQ7WoYnFHovVKA9AQzYUz0HfkcyWPF9vVZ3sCEvJKQ9GOgeq42IDACQoyCqAd0' +
    'MgQEaSmA4iAUBRwEQGKgqwQ27rEXWsInOdh90wYKjcq0WWixTzGeyax47epbULSYEUHXAUFY2bJm68YNoXoK4ibg' +
    'ATsCZZVezQnvm9lyheDfYLvUxOKdwhaIstgKOnQOlNSewjIeavl/jGXe4nNhLMd5sRghbNxn09pklTI=',
  'JwIAAEeXAViarmLQaAQXYeDjYpkotS/9YIUDbRAAJl1SIFBnrANIjAHuf6l0GVaFpLdiGplN9ESAb5SLPpOZmVAD' +
    'RgBJAEkA0JHfqpBDi0z73nBfp7OX577GOkE7+P6sO9hHAAV9+JOsTyq5+SLZtMDfxBAO/NZnffZkxpTdN63PgUY8' +
    '+n37umw6Hab9CbHw9UYw/LOQE1+iZfNVqkqIFrBvsU57FgrxW09og4Y01Y5mtNSQe19FSXsCGzCEKXYwgyWG2JNV' +
    '0J7AA0ZY8cEGJ0b8JHmM5H6Sm4OMhW+timv6ZBvg+9b0lobPwVZaflGDbxYM48D1JTIJuXaOv8iJAr1w862FUilR' +
    '+GLz/ZNwMxMOExMLfJT27IUbPuZ72Y4JVVHq2KoUqB6MAwgDRB1GQsW3tiMpfExhFJjvWwyYAqFnG7BuWJwoDfTP' +
    'rEnBPjD9VuVNNMwn61hPAMxp30K9QHYitoZx8mmM8h1MqCE1QsiQ2AQiozAlSQdAAiIQxJx6EmAmLYOQsdJMMBMz' +
    '0aQZY924jrghObMgf9WNhs4dobfAk3y794cH44JdNStSlUud5QaRoB6jeDkqOoAgHsmRt0I9zLsZPWSRNM0x5VBR' +
    'SAftXKJzJuAqLt2Ji8Ri7CEQxR3Iges3crasfzC7MgM4dNfI8BC/M5dZd5+d8mFBZnr2DclhjGF1J9cEVxBJELs8' +
    'a/l97PlP6cqB+DCxeIWo5kmgMgHkME3IahrUPjgXebQDEsw9ZkYICoR8OlFMSDEADAAAAAIAAAAAAAAANwAAAAAA' +
    'AADS0tLS0tLS0tLS0tLS0tLSAwAAAAAAAABBAAAAAAAAANPT09PT09PT09PT09PT09MAAAAAAAAAAAAAAAAAAAAA' +
    'dSAh+LKooDEotS/9IAMZAAABAQc=',
];

/** Writes a fork and a base, and then an entry that begins a run. */
async function writeBranch(objects: Map<string, Uint8Array>) {
  const log = await beginLog(memoryStore(objects));
  const folder = folderWith([spanNamed('base', { point: BASE, end: BASE })]);
  const databases = { 'c-1': { ...folder, begins: 2, runs: AT_BASE, inherited: INHERITED } };
  await appendStep(log, { fork: { ...FORK, takenMs: 52 }, closed: CLOSED, databases });
  const block = encodeEntries(BASE, { ...BASE, ...END }, [{ index: 3, data: Uint8Array.of(7) }]);
  const entries = { after: BASE, blocks: [block], end: END, rest: 'none', runs: AT_END } as const;
  const step = { cluster: 'c', timeMs: 2, databases: {} };
  await log.append(log.encode(step, new Map([['c-1', entries]])));
  return log.output.store;
}

test('Reader reads the golden bytes of a fork, closings and runs', async () => {
  const objects = new Map<string, Uint8Array>();
  const { store } = (await beginLog(memoryStore(objects))).output;
  for (const [at, golden] of GOLDEN_BRANCH.entries())
    objects.set(numbered('log', at + 1), Buffer.from(golden, 'base64'));
  const { manifest, damage } = await Reader.open(store);
  const { number, takenMs, fork, closed, databases } = manifest;
  assert.deepEqual([damage, number, takenMs], [null, 2, 52]);
  assert.deepEqual({ fork, closed }, { fork: FORK, closed: CLOSED });
  assert.deepEqual(databases['c-1']?.inherited, INHERITED);
  assert.deepEqual(ancestryInArchive(databases['c-1']), [...AT_END.earlier, [AT_END.id, 3]]);
});

test('LogWriter writes the headers of the golden bytes of a branch', async () => {
  const store = await writeBranch(new Map());
  for (const [at, golden] of GOLDEN_BRANCH.entries()) {
    const name = numbered('log', at + 1);
    const [written] = await readHeader<Step>(store, name);
    const [stored] = decodeHeader<Step>(store, name, Buffer.from(golden, 'base64'));
    // The copy of the header before comes with its compressed size.
    const withoutSize = (step: Step) => ({ ...step, previous: step.previous?.[0] });
    assert.deepEqual(withoutSize(written), withoutSize(stored));
  }
});

const EXPIRED = {
  root: { through: 9, cluster: 'b', by: 'c', atMs: 60, settledMs: 70, isExpired: true },
} as const;

/** A log object that announces the deletion of a branch. Later releases must read these bytes. */
const GOLDEN_EXPIRY =
  'mgAAAGITaDCZ7pSie3BUE8FBN1cotS/9IKwNBAASSBkacGnbZqktdp4QM1rgUrO4frVKQ14LfZb+vyHNUMBzbyo/' +
  's9qH/BknYYlfa8q2VymKAaufCSRFupV/BtC5OL8fAf5AsLVH91r7BZ+UF4J+bcGzcp7sTD8DzwRNVP+Ojl9tZgj6' +
  'EgkAToMvLBIVwsuEhzBgCXMlmEBQgXBBgQI=';

test('the golden bytes of an expired closing are read and written', async () => {
  const objects = new Map<string, Uint8Array>();
  const log = await beginLog(memoryStore(objects));
  const { store } = log.output;
  const golden = Buffer.from(GOLDEN_EXPIRY, 'base64');
  await appendStep(log, { closed: EXPIRED });
  const [written] = await readHeader(store, NAME);
  assert.deepEqual(written, decodeHeader(store, NAME, golden)[0]);
  objects.set(NAME, golden);
  const { manifest, damage } = await Reader.open(store);
  assert.deepEqual([damage, manifest.closed], [null, EXPIRED]);
});

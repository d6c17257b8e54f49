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
  cut: ['b-2'],
  added: ['shop'],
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
  'wAEAAN+B8Tei1wuzRgRj1eEJvV4otS/9YEgCNQ0ABplHIGBnqwMGlHqFzogYsfghSzRW4sYNnAYRzeLfywEGQWAX' +
    'OwA8AD8AZ+2Oki7fNvL6fGA6OMC81s3yejRYzPJr7vrIzEHE03mxDw3WnXTJctX2sitKlwK8aH39enrkltOtOwGN' +
    '4dfY44Xjek1el8foAnV1br50Bjr2+IoYM7ZXNGEAM9tcHyNJFAu6df3Bnt6SmcauRzoBs9f6Ndhc/xTJCyIPwMUP' +
    'yuV4fUMYz3EbRYSI6/Mw7hY58dpBGVRBJQpRBHUopMuC9Ic1bGGTRZawx6K9oqRHbi4u35nxegTPoqTLjkbkRqjF' +
    'fIhagIOhkCCEAxnXh2fs17YfDJDtahicUei9UoD0BDNhTPSd5MjnSB4rthuYkMuPgbqS3nNdjTUgMAJCDIKqB2gy' +
    'BAQ5KYDfIA4NOAVAYuD6BDbusRdawvc42HrTBgrNybRNaLFJGRU/1yBYLs65wR6x5WCDuOS1LeOGUD0FcRPwgB2B' +
    'skqv5oT3zWy5QvCvsF0wsehOAQtELLaaDp0CJTVNYRkPtfw/xjJo8bkwluO8WJQQFu8zbm2yShk=',
  'JQIAAGmiXYTYWdmRmS6vWIqneiEotS/9YHkDXRAABh1SIFBnrANIjAHuf6l0GVaFpLdiGplN9ESAb5SLPpOZmVAD' +
    'RQBIAEkAjvxWhRxaZNr3hvs6nb089zXWCdrB92fdwT4CKOjDn2R9UsnNF8mmBf4mhnDgtz7rsyczpuy+aX0ONOLR' +
    '79vXZdPpMO1PX28Ewz8LOfElWjZfpaqEaAH7Fuu0Z6EQv/WENmhIU+1oRksNufdVlLQnsAFDmGIHM1hiiD1ZBe0J' +
    'PGCEFR9scGLET5LHSO7DBxkL31oV1/TJNsD3rektDZ+DrbT8ogbfLBjGgetLZBJy7Rx/kRMFeuHmWwulUqLwxeb7' +
    'J+FmJhwmJhb4KO3ZCzd8zPeyHRMLAVVJ6tiqFKgejAMIA0QdRkLFt7YjKXxMYRSY71sMmAKhZxuwblicKA30z3pm' +
    'TQr2gWkTDVN5AmBP1qnTvoV6gexEbA3j5NMY5VtyE0uoATmEFDJiE4hoYUqSDkACIhDEnHoSwNY0hJCx0EwwEzPR' +
    'pBlj3agcWiF/NkAu4BqGGT5C38L3uLnuHW7ABbhiU5z6liv+DTsJLnCfTXwGTMRdZ3v8ENut94BFEjbHlKOKQjio' +
    '1RLFmUiguHQ3LsbFs8chyiWQGC5q5Mxb/3h2UTzg5K718Dl+Cw6/hlScWocNzPzsKSRjMWCqi1wTWEHsJM7lifJI' +
    'sec/pVUH+qHK4kZSx9N+ZSvkMM2QlSKoAT44F3m0AxLMPWZGCAqEfDpRTEgxAAwAAAACAAAAAAAAADcAAAAAAAAA' +
    '0tLS0tLS0tLS0tLS0tLS0gMAAAAAAAAAQQAAAAAAAADT09PT09PT09PT09PT09PTAAAAAAAAAAAAAAAAAAAAAHUg' +
    'IfiyqKAxKLUv/SADGQAAAQEH',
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

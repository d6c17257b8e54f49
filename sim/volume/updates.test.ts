// Tier: long

// The promise that an update becomes durable as a whole, with an outage at each of its calls.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Randomness, STREAM } from '../common/random.ts';
import { EMPTY_FOLDER, type Folder, inodeAt } from './folder.ts';
import { SimulatedKernel } from './kernel.ts';
import { Crash } from './memory-store.suite.ts';
import { difference } from './model.ts';
import { OutageStore } from './outage-store.suite.ts';
import { type RecordedCall, Recording } from './recording.ts';
import { insertOf, TABLE } from './sqlite-program.ts';
import { viewOf } from './view.ts';

type Program = (recording: Recording) => void;

/** An update, and what makes the files for it. `waits` is 1 unless given. */
interface Story {
  readonly before: Program;
  readonly update: Program;
  readonly waits?: number;
}

/** What a program does with its open file. A number is the length of the next write. */
type Step = number | 'close copy' | 'chmod' | 'read' | { size: number };

function save(how: 'O_TRUNC' | 'O_RDWR', steps: readonly Step[], path = 'f'): Program {
  return (recording) => {
    const handle = recording.open(path, how === 'O_TRUNC');
    let position = 0;
    for (const step of steps) {
      if (typeof step === 'number') {
        recording.write(
          handle,
          position,
          new Uint8Array(step).fill(recording.calls.length + handle),
        );
        position += step;
      } else if (step === 'chmod') recording.add({ kind: 'own', path, permissions: 0o600, uid: 7 });
      else if (step === 'read') recording.add({ kind: step, handle, position: 5, length: 9000 });
      else if (typeof step === 'string') recording.add({ kind: step, handle });
      else recording.add({ kind: 'resize', handle, ...step });
    }
    recording.add({ kind: 'close', handle });
  };
}

/** Runs SQL, and leaves out the calls that close the connection if it `staysOpen`. */
function sql(text: string, { path = 'a.db', staysOpen = false } = {}): Program {
  return (recording) =>
    recording.withSqlite((open) => {
      const connection = open(path);
      connection.exec(text);
      const { length } = recording.calls;
      connection.close();
      if (staysOpen) recording.calls.length = length;
    });
}

function inTurn(...programs: readonly Program[]): Program {
  return (recording) => programs.forEach((program) => program(recording));
}

function database(pageBytes: number, path = 'a.db'): Program {
  const rows = insertOf({ rows: 6, bytes: pageBytes * 0.75 });
  return sql(`PRAGMA page_size = ${pageBytes}; ${TABLE}; ${rows}`, { path });
}

const FILE = save('O_TRUNC', [20_000]);
const CHANGE = `BEGIN; UPDATE t SET k = k / 2; INSERT INTO t VALUES (1, zeroblob(5000)); COMMIT`;

const STORIES: Record<string, Story> = {
  'a save with O_TRUNC': { before: FILE, update: save('O_TRUNC', [100, 100]) },
  'a save that truncates first': { before: FILE, update: save('O_RDWR', [{ size: 0 }, 9, 9]) },
  'a save that truncates last': { before: FILE, update: save('O_RDWR', [9, 9, { size: 18 }]) },
  'a save that overwrites': { before: FILE, update: save('O_RDWR', [9000, 9000, 9000]) },
  "a shell's redirection": { before: FILE, update: save('O_TRUNC', ['close copy', 9, 9]) },
  'a save with fchmod': { before: FILE, update: save('O_TRUNC', ['chmod', 9, 'chmod', 9]) },
  'a save with fallocate': { before: FILE, update: save('O_TRUNC', [{ size: 18 }, 9, 9]) },
  'a save that reads': {
    before: FILE,
    update: save('O_RDWR', [9, 'read', { size: 7 }, 9, 'read']),
  },
  'a save of 3 MB': { before: FILE, update: save('O_TRUNC', [1e6, 1e6, 1e6]) },
  'a save over a file of 17 MB': {
    before: save('O_TRUNC', [90_000, { size: 17e6 }]),
    update: save('O_TRUNC', [9, 20_000, { size: 90_000 }]),
  },
  'a new file with its attributes': {
    before: FILE,
    update: save('O_TRUNC', ['chmod', 9, 9, 'chmod'], 'new'),
  },
  'a copy over a database': {
    before: inTurn(database(4096), database(4096, 'b.db'), sql(CHANGE)),
    update: (recording) => {
      const { content } = inodeAt(recording.folder, 'b.db');
      const handle = recording.open('a.db', true);
      for (let at = 0; at < content.size; at += 16_384)
        recording.write(handle, at, content.read(at, 16_384));
      recording.add({ kind: 'close', handle });
    },
  },
  'the rollback of a hot journal': {
    before: inTurn(database(1024), sql(CHANGE), (recording) => {
      recording.calls.length = recording.calls.findLastIndex(({ call }) => call.kind === 'remove');
      recording.folder = (recording.calls.at(-1) as RecordedCall).folder;
    }),
    update: sql('PRAGMA user_version', { staysOpen: true }),
    // SQLite syncs the journal and the database, and deletes the journal.
    waits: 3,
  },
};

for (const pageBytes of [4096, 1024])
  for (const mode of ['MEMORY', 'OFF'])
    for (const sync of ['FULL', 'OFF'])
      STORIES[`a commit with journal ${mode}, sync ${sync} and pages of ${pageBytes}`] = {
        before: database(pageBytes),
        update: sql(
          `PRAGMA journal_mode = ${mode}; PRAGMA synchronous = ${sync};
           PRAGMA cache_size = ${mode === 'OFF' ? 2 : 99}; ${CHANGE}`,
          { staysOpen: true },
        ),
        waits: sync === 'OFF' ? 0 : 1,
      };

/** Records a story. Each `begin` makes its first files on a new volume, and starts a tenure. */
function record({ before, update }: Story) {
  const recording = new Recording(EMPTY_FOLDER, new Randomness(1).stream(STREAM.client, 0));
  before(recording);
  const first = recording.calls.splice(0);
  const old = recording.folder;
  update(recording);
  const begin = async () => {
    const store = new OutageStore();
    const mount = async () => new SimulatedKernel(store, await store.start(), () => 1n);
    const maker = await mount();
    for (const call of first) await perform(maker, store, call);
    await store.pass(5000);
    store.waits = 0;
    const failOver = async () => {
      await store.pass(5000);
      return await (await mount()).readAll();
    };
    return { store, kernel: await mount(), failOver };
  };
  return { begin, calls: recording.calls, old, saved: recording.folder };
}

/** Makes a call, and lets time pass until it has returned, or its program is killed. */
async function perform(
  kernel: SimulatedKernel,
  store: OutageStore,
  { call, folder }: RecordedCall,
) {
  const returned = kernel.call(call).catch(killed);
  const pending = Symbol('pending');
  while ((await Promise.race([returned, store.pass(0).then(() => pending)])) === pending)
    await store.pass(10);
  const result = await returned;
  if (call.kind === 'read' && result !== 'killed') {
    const expected = inodeAt(folder, call.handle).content.read(call.position, call.length);
    // The store has its own change counter.
    if (call.position !== 0 && call.position !== 24)
      assert.equal(Buffer.compare(result as Uint8Array, expected), 0);
  }
  return result === 'killed' ? result : 'returned';
}

function killed(error: unknown): 'killed' {
  if (error instanceof Crash) return 'killed';
  throw error;
}

function assertWhole(found: Folder, ends: readonly Folder[], when: string): void {
  const wanted = ends.flatMap(viewOf);
  const half = viewOf(found).filter((line) => !wanted.includes(line));
  assert.deepEqual(half, [], when);
  assert.ok(found.names.size > 0);
}

/** What happens between two calls of an update. */
const BETWEEN: Record<string, (store: OutageStore) => Promise<void>> = {
  'a slow program': (store) => store.pass(55),
  'a machine that stalls': (store) => {
    store.clock.pass(3000);
    return store.pass(1);
  },
  'answers through the proxy': (store) => {
    store.answer().catch(killed);
    return store.pass(1);
  },
};

for (const [name, story] of Object.entries(STORIES)) {
  test(`${name} is whole after an outage at any call`, async () => {
    const { begin, calls, old, saved } = record(story);
    for (const [beside, between] of Object.entries(BETWEEN)) {
      // An answer does not wait for the rest of a new file.
      if (saved.names.size > old.names.size && beside.startsWith('answers')) continue;
      for (const [outage, { call: first }] of calls.entries()) {
        // Time passes only after other calls, so one round of outages at the reads is enough.
        if (first.kind === 'read' && beside !== 'a slow program') continue;
        const { store, kernel, failOver } = await begin();
        for (const [at, call] of calls.entries()) {
          store.hasMajority = at < outage;
          if ((await perform(kernel, store, call)) === 'killed') break;
          if (call.call.kind !== 'read') await between(store);
        }
        assertWhole(await failOver(), [old, saved], `outage at call ${outage}, with ${beside}`);
      }
    }
  });

  test(`${name} waits only at its end, and survives`, async () => {
    const { begin, calls, saved } = record(story);
    const { store, kernel, failOver } = await begin();
    for (const call of calls) await perform(kernel, store, call);
    assert.equal(store.waits, story.waits ?? 1);
    assert.equal(difference(saved, await failOver()), '');
  });
}

/** Updates that take several transactions, and how long their programs pause after each call. */
const DIVIDED: Record<string, readonly [update: Program, pauseMs: number]> = {
  'a save with long pauses': [save('O_TRUNC', [9, 9]), 3000],
  'a save of 10 MB': [save('O_TRUNC', Array(10).fill(1e6)), 0],
  'a redirection of two commands': [save('O_TRUNC', ['close copy', 9, 'close copy', 9]), 0],
  'a redirection to a new file': [save('O_TRUNC', ['close copy', 9], 'new'), 0],
  'a save that waits for another call': [
    (recording) => {
      recording.open('f', true);
      recording.add({ kind: 'make', path: 'directory', target: null });
    },
    0,
  ],
};

for (const [name, [update, pauseMs]] of Object.entries(DIVIDED))
  for (const hasMajority of [false, true])
    test(`${name} ${hasMajority ? 'survives' : 'leaves nothing in an outage'}`, async () => {
      const { begin, calls, old, saved } = record({ before: FILE, update });
      const { store, kernel, failOver } = await begin();
      store.hasMajority = hasMajority;
      for (const call of calls) {
        if ((await perform(kernel, store, call)) === 'killed') break;
        await store.pass(pauseMs);
      }
      assert.equal(difference(hasMajority ? saved : old, await failOver()), '');
    });

/** The settings of a connection, and its thread. A pool of threads may also run the save on it. */
const OVERLAPS = [
  ['DELETE', 'OFF', 1],
  ['MEMORY', 'FULL', 2],
  ['MEMORY', 'OFF', 2],
] as const;

for (const [mode, sync, thread] of OVERLAPS)
  test(`a save and a commit (${mode}, ${sync}) are both whole if they overlap`, async () => {
    const saving = save('O_TRUNC', [9, 9, 9]);
    const settings = `PRAGMA journal_mode = ${mode}; PRAGMA synchronous = ${sync}`;
    const commit = sql(`${settings}; UPDATE t SET k = k / 2`, { staysOpen: true });
    const story = { before: inTurn(FILE, database(4096)), update: inTurn(saving, commit) };
    const { begin, calls, old, saved } = record(story);
    const ofSave = calls.splice(0, 5).map(({ call }) => call);
    for (let transactions = 1; transactions <= 4; transactions++) {
      const { store, kernel, failOver } = await begin();
      const overlap = calls.slice(-3).map(({ call }) => call);
      for (const { call } of calls.slice(0, -3)) await kernel.call(call, thread);
      store.transactionsLeft = transactions;
      for (const call of ofSave.flatMap((one, at) => [one, ...overlap.slice(at, at + 1)])) {
        kernel.call(call, overlap.includes(call) ? thread : 1).catch(killed);
        await store.pass(1);
      }
      const ends = transactions === 4 ? [saved] : [old, saved];
      assertWhole(await failOver(), ends, `after ${transactions} transactions`);
    }
  });

test('the changes of one thread keep their order within an update', async () => {
  const settings = 'PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF';
  const update: Program = (recording) => {
    const handle = recording.open('f', true);
    recording.write(handle, 0, Uint8Array.of(1));
    sql(`${settings}; ${CHANGE}`, { staysOpen: true })(recording);
    recording.write(handle, 1, Uint8Array.of(2));
  };
  const { begin, calls, old } = record({ before: inTurn(FILE, database(4096)), update });
  const moments = [old, ...calls.map(({ folder }) => folder)];
  for (let transactions = 1; transactions <= 4; transactions++) {
    const { store, kernel, failOver } = await begin();
    store.transactionsLeft = transactions;
    for (const call of calls) await perform(kernel, store, call);
    const found = await failOver();
    assert.ok(moments.some((moment) => difference(moment, found) === ''));
  }
});

test('a save is whole if another file becomes a database during it', async () => {
  const commit = sql(`PRAGMA page_size = 4096; PRAGMA journal_mode = OFF; ${TABLE}`);
  const change = sql(`PRAGMA journal_mode = OFF; ${CHANGE}`, { staysOpen: true });
  const story = { before: inTurn(FILE, commit), update: inTurn(save('O_TRUNC', [9]), change) };
  const { begin, calls, old, saved } = record(story);
  const ofSave = calls.splice(0, 3);
  for (let transactions = 1; transactions <= 5; transactions++) {
    const { store, kernel, failOver } = await begin();
    store.transactionsLeft = transactions;
    for (const one of ofSave.toSpliced(1, 0, ...calls)) {
      kernel.call(one.call, ofSave.includes(one) ? 1 : 2).catch(killed);
      await store.pass(0);
    }
    assertWhole(await failOver(), [old, saved], `after ${transactions} transactions`);
  }
});

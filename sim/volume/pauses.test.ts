import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ROOT, type Steps, type StoreRequest } from '../../src/volume/core/protocol.ts';
import type { Volume } from '../../src/volume/core/volume.ts';
import { EMPTY_FOLDER } from './folder.ts';
import { SimulatedKernel } from './kernel.ts';
import { MemoryStore } from './memory-store.suite.ts';
import { Recording } from './recording.ts';
import { insertOf, TABLE } from './sqlite-program.ts';

function nameOf(name: string) {
  return { parent: ROOT, name };
}

/** Runs a call that needs nothing of the store. */
function valueOf<T>(steps: Steps<T>): T {
  const step = steps.next();
  assert.ok(step.done === true);
  return step.value;
}

function waitsForTurn(steps: Steps<unknown>): boolean {
  const request = steps.next().value as StoreRequest | undefined;
  return request?.kind === 'question' && request.question.kind === 'turn';
}

function checkCallsOn(volume: Volume, name: string): void {
  const ino = Number(valueOf(volume.lookup(nameOf(name)))?.ino);
  const handle = valueOf(volume.open(ino, { truncates: false }));
  const changes = {
    write: volume.write(handle, { position: 0, data: Uint8Array.of(1), isMapped: false }),
    sync: volume.sync(handle),
    truncate: volume.setAttributes(ino, { size: 0 }, null),
    allocate: volume.allocate(handle, 1e9),
    open: volume.open(ino, { truncates: true }),
    remove: volume.remove(nameOf(name)),
    link: volume.link(ino, nameOf('new')),
    move: volume.rename(nameOf(name), nameOf('new'), 'replace'),
    replace: volume.rename(nameOf('new'), nameOf(name), 'replace'),
  };
  for (const [call, steps] of Object.entries(changes))
    assert.ok(waitsForTurn(steps), `${call} of ${name}`);
  assert.ok(!waitsForTurn(volume.read(ino, { position: 0, length: 100 })));
  valueOf(volume.release(handle));
}

for (const [mode, companion] of Object.entries({ WAL: 'a.db-wal', DELETE: 'a.db-journal' }))
  test(`changes of a database wait for its large commit in the mode ${mode}`, async () => {
    const store = new MemoryStore();
    const start = store.start(() => 0);
    const limits = { ...start.limits, queuedPages: 6 };
    const kernel = new SimulatedKernel(store, { ...start, limits }, () => 0n);
    const recording = new Recording(EMPTY_FOLDER, null);
    let pauses = 0;
    recording.withSqlite((open) => {
      const connection = open('a.db');
      connection.exec(`PRAGMA page_size = 4096; PRAGMA locking_mode = EXCLUSIVE;
        PRAGMA journal_mode = ${mode}; ${TABLE}; ${insertOf({ rows: 20, bytes: 3000 })}`);
      connection.close();
    });
    kernel.onPause = (volume) => {
      pauses++;
      for (const name of ['a.db', companion]) checkCallsOn(volume, name);
      return Promise.resolve();
    };
    for (const { call } of recording.calls) await kernel.call(call);
    assert.ok(pauses >= 7);
  });

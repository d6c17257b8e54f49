import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { Scope } from '../../../base/system/scope.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import type { SnapshotStore } from '../../journal/snapshots.ts';
import { type IntakePort, SnapshotReceiver } from './snapshot-receiver.ts';
import type { SnapshotPiece } from './snapshot-wire.ts';

const SNAPSHOT_BYTES = 4_000_000;

/** A store that has all of the offered snapshot already. */
const STORE = {
  receive: () => ({ have: { path: 'snapshot' } }),
  verify: (_snapshot: unknown, done: (error: null) => void) => done(null),
} as unknown as SnapshotStore;

/** Offers a snapshot at the index 10. Resolves when it is answered or its installation begins. */
function offer(scope: Scope, events: string[], given: Partial<IntakePort>): Promise<void> {
  return new Promise((resolve) => {
    const end = (event: string): void => {
      events.push(event);
      resolve();
    };
    const port: IntakePort = {
      commit: () => 0,
      repairing: () => false,
      applied: () => 0,
      stateBytes: () => 0,
      tooOld: () => events.push('too old'),
      fetchEntryBlobs: () => null,
      keepOldState: () => Promise.resolve({ [Symbol.dispose]: () => events.push('released') }),
      onNoRoom: () => events.push('no room'),
      borrow: () => events.push('borrowed'),
      discard: () => events.push('discarded'),
      install: () => end('installing'),
      ...given,
    };
    const receiver = new SnapshotReceiver({ group: 1, store: STORE, port, scope, witness: null });
    receiver.onPiece({ mark: { index: 10 }, size: SNAPSHOT_BYTES } as SnapshotPiece, ({ kind }) =>
      end(kind),
    );
  });
}

function newScope(): Scope {
  return new Scope({ clock: SYSTEM_CLOCK, logger: silentLogger });
}

for (const step of ['fetchEntryBlobs', 'keepOldState'] as const)
  test(`SnapshotReceiver frees a snapshot and reports a full disk in ${step}()`, async () => {
    using scope = newScope();
    const events: string[] = [];
    const full = new QuorliteError('disk-full', 'the disk is full');
    await offer(scope, events, { [step]: () => Promise.reject(full) });
    assert.deepEqual(events, ['discarded', 'no room', 'refused']);
  });

test('SnapshotReceiver borrows room only for a snapshot that halves the state', async () => {
  using scope = newScope();
  const keepOldState = () => Promise.reject(new QuorliteError('disk-full', 'the disk is full'));
  // The file of a state that has exactly halved is a little larger than half, by its trailer.
  for (const factor of [1.5, 1.99, 2]) {
    const events: string[] = [];
    await offer(scope, events, { keepOldState, stateBytes: () => factor * SNAPSHOT_BYTES });
    assert.equal(events.includes('borrowed'), factor > 1.5);
  }
});

test('SnapshotReceiver frees a snapshot that the log passes meanwhile', async () => {
  using scope = newScope();
  const events: string[] = [];
  let applied = 0;
  const answered = offer(scope, events, { applied: () => applied });
  applied = 11;
  await answered;
  assert.deepEqual(events, ['discarded', 'released', 'refused']);
});

test('SnapshotReceiver releases the old state if the database closes meanwhile', async () => {
  const scope = newScope();
  const events: string[] = [];
  await offer(scope, events, {});
  scope.stop();
  assert.deepEqual(events, ['installing', 'released']);
});

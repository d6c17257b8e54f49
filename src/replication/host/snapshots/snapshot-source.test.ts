import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../../base/pure/logger.ts';
import { Scope } from '../../../base/system/scope.ts';
import { TestClock } from '../../journal/harness.suite.ts';
import type { SnapshotView } from '../../replica/machine.ts';
import { SnapshotSource, type SnapshotSourceParts, type TransferEnd } from './snapshot-source.ts';

/** A leader whose state has a higher index for each new snapshot, beginning with 1. */
function leader() {
  const clock = new TestClock();
  let index = 0;
  const viewSnapshot = (done: (view: SnapshotView) => void): void =>
    done({ index: ++index, read: () => 0, close: () => {} });
  const core = { first: 1, markAt: (at: number) => ({ index: at }) };
  const source = new SnapshotSource({
    replica: { core, pin: () => {}, unpin: () => {} },
    machine: { viewSnapshot },
    clock,
    scope: new Scope({ clock, logger: silentLogger }),
  } as unknown as SnapshotSourceParts);
  /** Returns the index of the snapshot that a transfer with this end has had. */
  const transfer = (end: TransferEnd): number => {
    let offered = 0;
    source.provide(0, (outcome) => {
      assert.ok('snapshot' in outcome);
      offered = outcome.snapshot.mark.index;
      outcome.snapshot.release(end);
    });
    clock.advance(1);
    return offered;
  };
  return { clock, transfer };
}

test('SnapshotSource keeps the snapshot of an interrupted transfer while a node restarts', () => {
  const { clock, transfer } = leader();
  assert.equal(transfer('interrupted'), 1);
  clock.advance(50_000);
  assert.equal(transfer('installed'), 1);
});

test('SnapshotSource soon replaces a snapshot that is declined after an interruption', () => {
  const { clock, transfer } = leader();
  const offered = [transfer('interrupted')];
  for (let count = 0; count < 4; count++) {
    clock.advance(4000);
    offered.push(transfer('declined'));
  }
  assert.deepEqual(offered, [1, 1, 1, 1, 2]);
});

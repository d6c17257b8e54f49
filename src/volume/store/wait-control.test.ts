import assert from 'node:assert/strict';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import { PAGE_BYTES, type UpdateKind } from '../core/protocol.ts';
import { VolumeQueue } from './queue.ts';
import { nameOf } from './shipments.suite.ts';
import { WaitControl } from './wait-control.ts';

/** A volume with `fsync` whose messages are held for the update of another file. */
function volumeDuring(update: UpdateKind, allowsJoint = true) {
  const scope = new Scope({ clock: new ManualClock(), logger: silentLogger });
  const stored: string[] = [];
  const queue = new VolumeQueue({
    scope,
    send: async (one) => void stored.push(nameOf(one)),
    allowsJoint: () => allowsJoint,
    read: () => assert.fail('Nothing is read'),
  });
  const control = new WaitControl(queue, scope);
  const take: VolumeQueue['take'] = (message) => {
    queue.take(message);
    control.check();
  };
  const commit = (token: string) => {
    const stamp = { header: new Uint8Array(100), timeNs: 0n };
    const data = new Uint8Array(PAGE_BYTES);
    take({ kind: 'commit', token, stamp, numbers: [2], data, isLast: true });
  };
  const write = (position: number) => {
    const changes = [{ kind: 'write', ino: 2, position, data: new Uint8Array(1) }] as const;
    take({ kind: 'changes', changes });
  };
  const endUpdate = () => take({ kind: 'update', ino: 3, state: 'ended', token: null });
  control.start('fsync');
  take({ kind: 'update', ino: 3, state: update, token: null });
  return { queue, control, stored, commit, write, endUpdate };
}

test('commits wait before an update has held so many rounds that all calls would stop', () => {
  for (const update of ['creation', 'rewrite', 'mappings'] as const)
    for (const allowsJoint of [false, true]) {
      const { queue, control, commit, endUpdate } = volumeDuring(update, allowsJoint);
      for (let count = 0; count < 500 && control.mode === 'fsync'; count++) commit(`${count % 2}`);
      endUpdate();
      assert.ok(!queue.isFull, `${queue.backlog.transactions} rounds follow the ${update}`);
    }
});

test('lines of a log between commits share batches during an update too', async () => {
  const { queue, control, stored, commit, write, endUpdate } = volumeDuring('creation');
  for (let position = 0; position < 500; position++) {
    commit('a');
    write(position);
    assert.equal(control.mode, 'fsync');
  }
  endUpdate();
  await queue.durable();
  assert.deepEqual(stored, ['a', 'folder+a', 'folder+a']);
});

test('a held append keeps its place among the commits', async () => {
  const { queue, stored, commit, write } = volumeDuring('creation', false);
  commit('a');
  write(0);
  commit('b');
  write(1);
  await queue.durable();
  assert.deepEqual(stored, ['a', 'folder', 'b', 'folder']);
});

/** Scripts whose faults meet the move into a volume, and single calls of its application. */

import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { ReplicatedDatabase } from '../../../src/database/requests/replicated-database.ts';
import { type FileCall, inodeAt } from '../../volume/folder.ts';
import { append, type Program, resize } from '../blobs/programs.ts';
import type { BlobScene } from '../blobs/scene.ts';
import { intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import type { ScriptSteps } from './steps.ts';

/** Another node begins the first tenure than the one that has the files. */
export async function delayOwner(steps: ScriptSteps): Promise<void> {
  await steps.inject('deaf-catalog', steps.first, 4000);
  await steps.pause(1000);
}

/** The application's node is cut off just before a call that must wait for a majority. */
export async function cutOffBefore(steps: ScriptSteps, kind: FileCall['kind']): Promise<void> {
  const { world, cluster } = steps;
  for (let left = 2; left > 0; left--) {
    const number = await steps.awaitMoment<number>(kind, (resolve) => {
      world.onPromise = (call, machine) => void (call === kind && resolve(machine));
    });
    await steps.inject('isolate', cluster.machines[number - 1] as Machine, 5000);
  }
}

/** With `fsync`, the calls of a holder that is cut off return at first, and wait after a second. */
export async function cutOffWithFsync(scene: BlobScene): Promise<void> {
  const { world } = scene;
  const chown: Program = (recording, draw) =>
    recording.add({ kind: 'own', path: 'log', permissions: 0o600, uid: draw.below(1e6) });
  const write: Program = (recording) => {
    const { size } = inodeAt(recording.folder, 'log').content;
    recording.write(recording.open('log'), size, Uint8Array.of(1));
  };
  await scene.run(append('log', 100));
  for (const program of [chown, write]) {
    await scene.pause(10_000);
    await scene.run(program);
    await scene.pause(500);
    const isolation = scene.inject('isolate', await scene.active(), 5000);
    const cutAt = world.now;
    let returnedMs = 0;
    while (world.now < cutAt + 3000) {
      returnedMs = world.now - cutAt;
      await scene.pause(50);
      await scene.run(program);
    }
    if (returnedMs < 500 || returnedMs > 1500)
      world.violate('volume', `calls have returned for ${returnedMs} ms without a majority`);
    await isolation;
  }
  await scene.reread();
}

/** A small file is cut within a block, and grows again. It must have zeros there. */
export async function regrowBlock(scene: BlobScene): Promise<void> {
  await scene.run(append('small', 1000), resize('small', 100), resize('small', 1000));
  await scene.reread();
}

/** With `fsync`, a read follows a write whose file is closed, and which waits in the queue. */
export async function readOwnWrite(scene: BlobScene): Promise<void> {
  await scene.run(append('small', 1000));
  await scene.reread();
  await scene.run((recording, draw) => {
    append('small', 100)(recording, draw);
    const handle = recording.open('small');
    recording.add({ kind: 'read', handle, position: 0, length: 1100 });
    recording.add({ kind: 'close', handle });
  });
}

/** A call that changes only a ctime follows a write, and then the machine is cut off. */
export async function confirmAfterWrite(scene: BlobScene): Promise<void> {
  await scene.run(append('log', 100), append('other', 100));
  const active = await scene.active();
  await scene.run((recording) => {
    recording.write(recording.open('log'), 100, new Uint8Array(100));
    recording.add({ kind: 'confirm', path: 'other' });
    recording.promise();
  });
  await scene.inject('isolate', active, 5000);
  await scene.reread();
}

/** Every other change of the folder is committed, but its reply is lost. */
export async function loseMetadataReplies(scene: BlobScene): Promise<void> {
  const group = await scene.group();
  let replies = 0;
  using _lost = intercept(ReplicatedDatabase.prototype, 'execute', (execute) => {
    return async function (this: ReplicatedDatabase, ...asked): ReturnType<typeof execute> {
      const reply = await execute.apply(this, asked);
      if (this.status().group !== group || ++replies % 2 === 0) return reply;
      throw new QuorliteError('unknown-outcome', 'injected failure');
    };
  });
  await scene.run(append('one', 100), append('two', 100));
  await scene.reread();
}

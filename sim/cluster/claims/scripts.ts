/** Moments in the life of a claim that chance seldom meets. */

import { abortable } from '../../../src/base/system/abortable.ts';
import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { plan } from '../../../src/cluster/catalog/transitions.ts';
import { Undos } from '../../../src/cluster/history/undos.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { KubernetesError } from '../../../src/volume/kubernetes/api/port.ts';
import { VolumeManagement } from '../../../src/volume/service/manage/management.ts';
import { restoreAll } from '../archived.ts';
import { beforeChange, intercept } from '../intercept.ts';
import { setUp } from '../work.ts';
import { ModelClaim } from './model.ts';
import type { ClaimsScene } from './scene.ts';

/** Within this time, a healthy controller has taken all steps. */
const SETTLED_MS = 3000;

/** A deletion drops its volume once, and only with an undo. */
export async function deleteAndUndo(scene: ClaimsScene): Promise<void> {
  const claim = await scene.runPod(scene.apply(new ModelClaim('data')));
  await undoWhileReleased(scene, claim);
  await undoBeforeLateDrop(scene, claim);
  const at = timeText(scene.world.clock.calendar());
  const request = { token: 'back', volumes: [String(claim.volume)], at, isForced: false };
  await scene.get('restore', ({ restores }) => restores.restore(request));
  await scene.pause(SETTLED_MS);
  {
    const refusal = { kind: 'refused', reason: 'the disk is full' } as const;
    using _full = intercept(
      Undos.prototype,
      'reserveAlsoHere',
      () => () => Promise.resolve(refusal),
    );
    scene.delete(claim);
    await scene.untilEvent('VolumeFailedDelete', '--force');
    await scene.untilProblems('claim-failing');
  }
  await scene.audit();
  await scene.untilProblems();
  const odd = new ModelClaim('odd');
  const spec = { ...odd.manifest.spec, accessModes: ['ReadWriteMany'] };
  scene.server.create('PersistentVolumeClaim', { ...odd.manifest, spec });
  await scene.untilProblems('claim-warning');
  scene.server.delete('PersistentVolumeClaim', odd.key);
  await scene.untilProblems();
}

/** A claim is pruned and applied again. Later, etcd goes back to before a volume was retained. */
export async function pruneClaims(scene: ClaimsScene): Promise<void> {
  const pruned = await scene.runPod(scene.apply(new ModelClaim('data')));
  scene.delete(pruned);
  const claim = await scene.runPod(scene.apply(new ModelClaim('data')));
  await scene.untilEvent('VolumeDropped', `quorlite volume undrop ${pruned.volume}`);
  await scene.untilProblems();
  await scene.audit();
  const backup = scene.backUp();
  const setPolicy = (policy: ModelClaim['policy']): void => {
    for (const { metadata } of scene.server.list('PersistentVolume'))
      scene.server.patch('PersistentVolume', metadata, {
        spec: { persistentVolumeReclaimPolicy: policy },
      });
  };
  setPolicy('Retain');
  await scene.pause(SETTLED_MS);
  scene.replaceKubernetes(backup);
  await scene.pause(scene.draw.pick([0, SETTLED_MS]));
  claim.policy = 'Retain';
  scene.delete(claim);
  await scene.pause(SETTLED_MS);
  await scene.audit();
  await scene.untilEvent('VolumeRetained', 'restore of etcd');
  setPolicy('Delete');
  scene.retained.clear();
  await scene.audit();
}

/** Clones get an earlier moment, hold up no other claim, and end with their claims. */
export async function cloneSlowly(scene: ClaimsScene): Promise<void> {
  const source = await scene.runPod(scene.apply(new ModelClaim('data')));
  await scene.pause(100);
  const earlier = source.clone('earlier');
  earlier.annotations = { 'csi.quorlite/clone-at': timeText(scene.world.clock.calendar()) };
  await scene.pause(100);
  await scene.runPod(source);
  {
    using _endless = intercept(
      VolumeManagement.prototype,
      'fork',
      () =>
        ({ signal = null }) =>
          abortable(() => Promise.withResolvers<never>().promise, signal),
    );
    const slow = ['a', 'b', 'c', 'd', 'e'].map((name) => scene.apply(source.clone(name)));
    await scene.pause(SETTLED_MS);
    await scene.runPod(scene.apply(new ModelClaim('quick')));
    for (const claim of slow) scene.delete(claim);
  }
  await scene.runPod(scene.apply(earlier));
  await dieInClone(scene, source.clone('half'));
  await scene.audit();
}

/** Claims find their files in a new Kubernetes, also with a cluster from the archive. */
export async function loseKubernetes(scene: ClaimsScene): Promise<void> {
  const retained = new ModelClaim('old');
  retained.policy = 'Retain';
  scene.delete(await scene.runPod(scene.apply(retained)));
  await scene.pause(SETTLED_MS);
  await loseAfterFirstMount(scene);
  await scene.pause(15_000);
  scene.cluster.machines.push(await restoreAll(scene.cluster));
  scene.replaceKubernetes();
  scene.apply(new ModelClaim('old'));
  await scene.audit();
  await claimWhileRestoring(scene);
}

/** Sets up a cluster whose members seem to have an older format. A claim waits for the newer. */
export async function upgradeUnderClaim(scene: ClaimsScene): Promise<void> {
  {
    using _older = intercept(NodeHost.prototype, 'formatOf', () => () => 6);
    await setUp(scene.cluster);
    scene.start();
    scene.apply(new ModelClaim('data'));
    await scene.untilEvent('ProvisioningFailed', 'Finish the upgrade');
    scene.expect((await scene.volumes()).length === 0, 'a claim was stored before the upgrade');
  }
  await scene.audit();
}

/** The released PersistentVolume outlasts the undo, and is there when the claim returns. */
async function undoWhileReleased(scene: ClaimsScene, claim: ModelClaim): Promise<void> {
  scene.apiFaults.conflictPercent = 100;
  scene.delete(claim);
  await scene.undo(claim);
  scene.apply(claim);
  await scene.pause(SETTLED_MS);
  scene.apiFaults.conflictPercent = 0;
  await scene.audit();
}

/** One node has decided on the drop, and stalls until the drop of another is undone. */
async function undoBeforeLateDrop(scene: ClaimsScene, claim: ModelClaim): Promise<void> {
  const undone = Promise.withResolvers<void>();
  using stalling = intercept(VolumeManagement.prototype, 'drop', (drop) => {
    return async function (this: VolumeManagement, ...asked) {
      stalling[Symbol.dispose]();
      await undone.promise;
      return await drop.apply(this, asked);
    };
  });
  scene.delete(claim);
  await scene.undo(claim);
  undone.resolve();
  await scene.pause(SETTLED_MS);
  await scene.runPod(scene.apply(claim));
}

async function dieInClone(scene: ClaimsScene, clone: ModelClaim): Promise<void> {
  const die = async (): Promise<void> => {
    scene.delete(clone);
    await scene.inject('power', scene.first, 100);
    await Promise.withResolvers().promise;
  };
  using _before = beforeChange(([sql]) => sql.includes('.unfinished'), die);
  scene.apply(clone);
  await scene.until('the clone is interrupted', () => !scene.claims.has(clone));
}

/** A pod has written, but no controller has seen that its claim is bound. */
async function loseAfterFirstMount(scene: ClaimsScene): Promise<void> {
  const before = scene.server.list('PersistentVolume').length;
  scene.onRequest = () => {
    if (scene.server.list('PersistentVolume').length > before)
      throw new KubernetesError('forbidden', 'the token has expired');
  };
  await scene.runPod(scene.apply(new ModelClaim('data')));
  scene.onRequest = () => {};
  scene.replaceKubernetes();
  await scene.audit();
}

async function claimWhileRestoring(scene: ClaimsScene): Promise<void> {
  using planning = intercept(CatalogTable.prototype, 'change', (change) => {
    return function (this: CatalogTable, changes, timeoutMs) {
      planning[Symbol.dispose]();
      return change.call(this, [...plan(['late']), ...changes], timeoutMs);
    };
  });
  const [claim] = scene.claims;
  await scene.get('change the catalog', ({ management }) =>
    management.set(String(claim?.volume), {}),
  );
  const before = (await scene.volumes()).length;
  scene.apply(new ModelClaim('early'));
  await scene.untilEvent('Restoring', 'archive');
  await scene.pause(SETTLED_MS);
  scene.expect((await scene.volumes()).length === before, 'a claim got a volume during a restore');
}

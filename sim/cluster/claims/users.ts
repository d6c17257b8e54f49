/** Users work with claims, while nodes fail, watches lag, and any number of nodes serve. */

import { ModelClaim } from './model.ts';
import type { ClaimsScene } from './scene.ts';

/** Does something with a bound claim. Returns the claim that has its name afterwards. */
type UserAction = (scene: ClaimsScene, claim: ModelClaim) => Promise<ModelClaim>;

const ACTIONS: readonly UserAction[] = [grow, clone, abandon, replace, undo, undoBesideNew];
const FAULTS = ['kill', 'power', 'isolate', 'cut', 'pause'] as const;

/** Two users act at random. Then etcd goes back, or Kubernetes is lost. */
export async function useClaims(scene: ClaimsScene): Promise<void> {
  const { draw } = scene;
  Object.assign(scene.apiFaults, {
    delayMsMax: draw.pick([3, 100, 600]),
    watchLagMsMax: draw.pick([3, 500, 4000]),
    lostRequestPercent: draw.pick([0, 5]),
    lostAnswerPercent: draw.pick([0, 10]),
    conflictPercent: draw.pick([0, 10]),
  });
  disturb(scene);
  const [first] = await Promise.all([act(scene, 'data'), act(scene, 'logs')]);
  await scene.audit();
  const backup = scene.backUp();
  await Promise.all([grow(scene, first), scene.runPod(scene.apply(new ModelClaim('late')))]);
  scene.replaceKubernetes(draw.percent(50) ? backup : undefined);
  await scene.audit();
}

function disturb(scene: ClaimsScene): void {
  const { draw, world, cluster } = scene;
  const serving = cluster.members.filter(() => draw.percent(70));
  scene.isServing = (machine) => serving.includes(machine);
  if (draw.percent(20)) scene.server.compact();
  if (world.faults.count === 0 && draw.percent(50))
    void scene.inject(draw.pick(FAULTS), cluster.any(draw), draw.pick([100, 1500, 6000]));
  world.clock.after(draw.exponential(6000), () => disturb(scene));
}

async function act(scene: ClaimsScene, name: string): Promise<ModelClaim> {
  let claim = await scene.runPod(scene.apply(new ModelClaim(name)));
  for (let left = 3; left > 0; left--) {
    const action = claim.policy === 'Retain' ? replace : scene.draw.pick(ACTIONS);
    claim = await action(scene, claim);
  }
  return claim;
}

function grow(scene: ClaimsScene, claim: ModelClaim): Promise<ModelClaim> {
  claim.mebibytes++;
  return scene.runPod(scene.apply(claim));
}

async function clone(scene: ClaimsScene, claim: ModelClaim): Promise<ModelClaim> {
  scene.delete(await scene.runPod(scene.apply(claim.clone(`${claim.key.name}-clone`))));
  return claim;
}

async function abandon(scene: ClaimsScene, claim: ModelClaim): Promise<ModelClaim> {
  const brief = scene.apply(claim.clone(`${claim.key.name}-brief`));
  await scene.pause(scene.draw.pick([150, 300, 1000]));
  scene.delete(brief);
  return claim;
}

function replace(scene: ClaimsScene, claim: ModelClaim): Promise<ModelClaim> {
  const next = new ModelClaim(claim.key.name);
  if (scene.draw.percent(40)) next.policy = 'Retain';
  scene.delete(claim);
  return scene.runPod(scene.apply(next));
}

async function undo(scene: ClaimsScene, claim: ModelClaim): Promise<ModelClaim> {
  scene.delete(claim);
  await scene.undo(claim);
  return await grow(scene, claim);
}

/** As with a StatefulSet, which makes its claim again at once. */
async function undoBesideNew(scene: ClaimsScene, claim: ModelClaim): Promise<ModelClaim> {
  scene.delete(claim);
  const empty = await scene.runPod(scene.apply(new ModelClaim(claim.key.name)));
  await scene.undo(claim);
  scene.delete(empty);
  return await scene.runPod(scene.apply(claim));
}

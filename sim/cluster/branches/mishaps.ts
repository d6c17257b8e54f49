/** The steps that give production, or a cluster beside it, another past. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import type { BranchId } from '../../../src/cluster/archive/branches/records.ts';
import type { Side } from '../../../src/cluster/databases/recovery-plan.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { runRecover } from '../recover.ts';
import { drop, type Ids, readAll } from './contents.ts';
import {
  type Found,
  idsIn,
  type Mark,
  type Reading,
  type States,
  statesOf,
  type Survey,
  textOf,
} from './model.ts';
import type { BranchScene } from './scene.ts';
import { Site, type SiteImage } from './site.ts';

/** What the operator adds to `quorlite recover`. */
export type RecoverChoice = Side | 'accept loss' | 'nothing';

/** What the operator asks of a restore. Default: the last state of the only open branch. */
export interface RestoreWish {
  readonly branch?: BranchId;
  readonly at?: Mark;
}

/** A restored cluster has its first write in the archive within this time. */
export const UPLOADED_MS = 5000;

/** A restore takes longer than this to read the archive. */
const LOOK_MS = 25;

/** Switches production off, and gives it the disks of an image. They stay off until `start`. */
export function takeDisksOf(scene: BranchScene, image: SiteImage): Site {
  const { model, production, world } = scene;
  world.note('operator', `goes back to ${textOf(image.past.states)}`);
  production.crash('power');
  model.onMishap();
  // A time is read along one line of branches, and the image leaves that of these times.
  if (image.branch !== production.branch) model.marks = [];
  const past = model.begin(image.past.states, image.past.writes);
  for (const name of past.states.keys()) past.unproven.add(name);
  scene.production = new Site(scene, { kind: 'image', image }, past);
  return scene.production;
}

/** Starts production with the disks of an image. */
export async function setBack(scene: BranchScene, image: SiteImage): Promise<void> {
  await takeDisksOf(scene, image).start();
  scene.world.count('branches: set-backs');
}

/** Starts a copy of production's only node, with the same options. */
export async function startClone(scene: BranchScene): Promise<Site> {
  const clone = makeClone(scene);
  await clone.start();
  scene.world.count('branches: clones');
  return clone;
}

/** Practises a recovery on a copy of production's only node, which keeps the real archive. */
export async function startRecoveredClone(scene: BranchScene): Promise<void> {
  const { world, storage } = scene;
  const clone = makeClone(scene);
  const flags = { purpose: 'replace', acceptsLoss: false, archive: storage.access() } as const;
  world.violate('restored', await runRecover(world, clone.first, flags));
  await clone.start();
}

/** Restores a cluster beside production, and gives it the real archive. */
export async function startDrill(scene: BranchScene, wish: RestoreWish = {}): Promise<Site> {
  scene.model.onMishap();
  scene.side = await restored(scene, wish);
  scene.world.count('branches: drills');
  return scene.side;
}

/** Loses all machines of production, and restores it on new ones. */
export async function loseAndRestore(scene: BranchScene, wish: RestoreWish = {}): Promise<void> {
  const { model, production } = scene;
  production.crash('power');
  const { present } = await scene.survey();
  if (production.branch !== (wish.branch ?? present)) model.marks = [];
  scene.production = await restored(scene, wish);
  scene.world.count(`branches: restores ${wish.at ? 'to a time' : 'of the last state'}`);
}

/**
 * Loses all machines of production but one, and recovers that. If the command refuses, the
 * operator adds `fallback`, and then `--accept-loss`. The first attempt chooses `branch`.
 */
export async function recover(
  scene: BranchScene,
  choice: RecoverChoice,
  fallback: RecoverChoice,
  branch: BranchId | null = null,
): Promise<void> {
  const { model, world, production: site, draw } = scene;
  site.crash('power');
  site.machines = [site.first];
  const { branches } = await scene.survey();
  let used = choice;
  let refusal = await tryToRecover(scene, used, branch);
  if (branch !== null) model.marks = [];
  if (refusal !== null && !model.isContested)
    world.violate('restored', `a recovery with one past is refused: ${refusal}`);
  for (const next of [fallback, 'accept loss'] as const) {
    if (refusal === null) break;
    const mustChoose = refusal.includes('?branch=');
    if (mustChoose) model.marks = [];
    used = next;
    refusal = await tryToRecover(scene, used, mustChoose ? draw.pick([...branches.keys()]) : null);
  }
  if (refusal !== null) throw new Error(`The operator has no way on: ${refusal}`);
  const isBlind = scene.storage.fault === 'down';
  model.hasRecoveredBlind ||= isBlind;
  world.count(`branches: recoveries with ${isBlind ? 'no archive' : used}`);
  if (used !== 'nothing' && model.isContested)
    for (const reading of branches.values()) model.onRejected(idsIn(statesOf(reading)));
  await site.start();
  const states = await statesIn(scene, site);
  const before = site.past;
  site.past = model.begin(states, before.writes);
  for (const name of before.unproven) site.past.unproven.add(name);
  model.onRecovered(before, site.past);
  judgeRecovery(scene, before.states, states);
}

function makeClone(scene: BranchScene): Site {
  const { model, world, production } = scene;
  const image = production.takeImage();
  world.note('operator', 'makes a clone');
  model.onMishap();
  const past = model.begin(image.past.states, image.past.writes);
  const clone = new Site(scene, { kind: 'clone', image }, past);
  world.network.conditions.cut(clone.first.number, production.first.number);
  scene.side = clone;
  return clone;
}

async function tryToRecover(
  { world, storage, production, interruptionStepMs, isInstalled }: BranchScene,
  choice: RecoverChoice,
  branch: BranchId | null,
): Promise<string | null> {
  const refusal = await runRecover(world, production.first, {
    purpose: 'replace',
    interruptionStepMs,
    isInstalled,
    acceptsLoss: choice === 'accept loss',
    archive: storage.fault === 'down' ? null : storage.access(branch),
    ...((choice === 'node' || choice === 'archive') && { prefer: choice }),
  }).catch((error: unknown) => {
    if (!messageOf(error).includes('?branch=')) throw error;
    return messageOf(error);
  });
  world.note('operator', `recovers with ${choice}, branch ${branch}: ${refusal ?? 'done'}`);
  return refusal;
}

/** A rescue destroys nothing: the node keeps its writes, if need be under another name. */
function judgeRecovery({ model, world }: BranchScene, before: States, after: States): void {
  const lost = model.owedOf(idsIn(before)).difference(new Set(idsIn(after)));
  if (lost.size > 0 || (!model.isContested && textOf(after) !== textOf(before)))
    world.violate('restored', `a recovery has made ${textOf(after)} of ${textOf(before)}`);
}

/** Returns a new cluster, which must have what a reader gives. */
async function restored(scene: BranchScene, wish: RestoreWish): Promise<Site> {
  const { model, world, reader, size } = scene;
  const { branch, at } = wish;
  const { branches, present } = await scene.survey();
  const source = must(branch ?? present ?? undefined, () => 'The operator must choose a branch');
  const last = must(branches.get(source), () => `The archive lacks ${source}`);
  const time = at === undefined ? null : timeText(at.clockMs);
  world.note('operator', `restores ${branch ?? 'the archive'} as of ${time ?? 'its end'}`);
  const isShort = (found: Found): boolean => found.kind === 'gap' || found.isEarlier;
  const asked = at && (await reader.readAt(source, at.clockMs, at.served[0].keys()));
  const reading = asked ?? last;
  if (at !== undefined) model.judgeTime(at, reading);
  if (at !== undefined || reading.values().some(isShort)) model.mayReport = true;
  const restores = { at: time, allowsEarlier: at !== undefined };
  const site = new Site(scene, { kind: 'new', size, restores }, model.begin(new Map()));
  site.client.source = branch ?? null;
  site.branch = source;
  const [, later] = await Promise.all([site.start(), surveysDuringRestore(scene, site)]);
  const isAmbiguous = branch === undefined && later.some((survey) => survey.present === null);
  if (isAmbiguous && site.halt?.includes('?branch=') === true) {
    site.crash('power');
    return await restored(scene, { ...wish, branch: source });
  }
  const states = await statesIn(scene, site);
  model.judgeOnePast('a restored cluster', states);
  const laterEnds = later.flatMap((one) => one.branches.get(branch ?? one.present ?? source) ?? []);
  // The restore may have read an upload that came between two surveys.
  const isSame = ([name, ids]: [string, Ids]): boolean =>
    ids.every((id, place) => states.get(name)?.[place] === id) &&
    (states.get(name)?.length ?? 0) <= (at === undefined ? Infinity : ids.length);
  const isRestored = (one: Reading): boolean => [...statesOf(one)].every(isSame);
  const written = [...states].flatMap(([name, ids]) => (ids.length > 0 ? name : []));
  const wholeEnds = laterEnds.filter((one) => written.every((name) => statesOf(one).has(name)));
  // An erasure that arrives meanwhile takes the time's state away, which the restore reports.
  const rereading =
    at && later.length > 0 && (await reader.readAt(source, at.clockMs, reading.keys()));
  const others = at === undefined ? wholeEnds : [rereading || reading];
  if (![reading, ...others].some(isRestored)) {
    const expected = textOf(statesOf(reading));
    world.violate('restored', `a restore gives ${textOf(states)}, and not ${expected}`);
  }
  site.past = model.begin(states);
  if (at !== undefined) model.onRejected([last, ...laterEnds].map(statesOf).flatMap(idsIn));
  return site;
}

/** Production goes on beside a drill, which may read any of the archives that result. */
async function surveysDuringRestore(scene: BranchScene, drill: Site): Promise<Survey[]> {
  const { production, world } = scene;
  const surveys: Survey[] = [];
  while (production.first.running !== null && drill.isStarting && !drill.hasUploaded) {
    surveys.push(await scene.survey());
    await world.sleep(LOOK_MS);
  }
  return surveys;
}

/** Reads a cluster that has just started. The operator drops a volume that is left out. */
async function statesIn({ world }: BranchScene, site: Site): Promise<States> {
  const found = await site.read('read everything', readAll);
  if (found === null) throw new Error(`The new cluster does not start: ${site.halt}`);
  const states = new Map<string, Ids>();
  for (const [name, ids] of found) {
    if (ids !== null) states.set(name, ids);
    else await site.read(`drop the left-out ${name}`, (running) => drop(running, name, false));
  }
  world.note('operator', `finds ${textOf(states)}`);
  return states;
}

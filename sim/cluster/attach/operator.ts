/** What an operator does to volumes. After each act, a new holder compares all their files. */

import { CONSEQUENCES, knownCode } from '../../../src/base/pure/error-table.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import type { Answer } from '../cluster.ts';
import type { AttachScene } from './scene.ts';

/** The time of a restore lies this far inside the time in which its files were observed. */
const MARGIN_MS = 50;

/** Takes volumes back to the time before `meanwhile`. */
export async function restore(
  scene: AttachScene,
  volumes: readonly string[],
  meanwhile: () => Promise<unknown>,
): Promise<Answer<Awaited<ReturnType<Volumes['restores']['restore']>>>> {
  const { world, model } = scene;
  const observed = new Map(volumes.map((volume) => [volume, model.contentsOf(volume).observe()]));
  await world.sleep(2 * MARGIN_MS);
  for (const one of observed.values()) one[Symbol.dispose]();
  const at = timeText(world.clock.calendar() - MARGIN_MS);
  await meanwhile();
  for (const [volume, { folders }] of observed) model.contentsOf(volume).expect(folders);
  const names = volumes.join(', ');
  const request = { token: `${names} ${at}`, volumes, at, isForced: false };
  using _restore = model.expectRestore(volumes);
  const answer = await order(scene, `restore ${names}`, (all) => all.restores.restore(request));
  await reread(scene, ...volumes);
  return answer;
}

/** Drops a volume unless it is in use, and brings it back. */
export async function dropAndUndo(scene: AttachScene, volume: string): Promise<void> {
  const contents = scene.model.contentsOf(volume);
  await order(scene, `drop ${volume}`, ({ management }) => management.drop(volume, false));
  if (await exists(scene, volume)) return;
  using observed = contents.observe();
  contents.expect(observed.folders);
  await scene.expectSoon(`${volume} does not come back`, async () => {
    await order(scene, `undrop ${volume}`, ({ management }) =>
      management.undrop({ volume, id: null }),
    );
    return await exists(scene, volume);
  });
  await reread(scene, volume);
}

/** Copies a volume that may be in use. */
export async function fork(scene: AttachScene, volume: string, copy: string): Promise<void> {
  using observed = scene.model.contentsOf(volume).observe();
  scene.model.contentsOf(copy).expect(observed.folders);
  const request = { volume, copy, settings: {}, moment: { kind: 'now' } } as const;
  await order(scene, `fork ${volume}`, ({ management }) => management.fork(request));
  if (await exists(scene, copy)) await reread(scene, copy);
}

/** Makes a volume. If that fails, the volume is whole or cannot be attached. */
export async function create(scene: AttachScene, volume: string): Promise<void> {
  judge(scene, `create ${volume}`, await scene.tryToCreate(volume));
  if (await exists(scene, volume)) await reread(scene, volume);
}

/** Lets a volume be full during `meanwhile`. */
export async function fill(
  scene: AttachScene,
  volume: string,
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  scene.model.limited.add(volume);
  await order(scene, `limit ${volume}`, (all) => all.management.set(volume, { maxBytes: 1 }));
  await meanwhile();
  await order(scene, `unlimit ${volume}`, (all) => all.management.set(volume, { maxBytes: null }));
}

/** Waits until a tenure that begins from now on has read the volumes. */
export async function reread(scene: AttachScene, ...volumes: readonly string[]): Promise<void> {
  await scene.expectSoon(`no node can read ${volumes.join(', ')}`, async () => {
    const answer = await scene.attachAll(scene.draw.pick(scene.hosts), volumes, { wait: true });
    if (answer.kind !== 'done') return false;
    const haveRead = await Promise.all(answer.value.map((holder) => holder.read()));
    await answer.value[0]?.release();
    return haveRead.every(Boolean);
  });
}

async function exists(scene: AttachScene, volume: string): Promise<boolean> {
  const found = await order(scene, `find ${volume}`, ({ management }) => management.find(volume));
  return found.kind === 'done' && found.value !== null && found.value.state !== 'unfinished';
}

/** Repeats a request on random nodes until its outcome is final. */
async function order<T>(
  scene: AttachScene,
  what: string,
  run: (volumes: Volumes) => Promise<T>,
): Promise<Answer<T>> {
  let answer: Answer<T> = { kind: 'unknown' };
  await scene.expectSoon(`${what} keeps failing`, async () => {
    answer = await scene.ask(scene.operatorAt ?? scene.draw.pick(scene.hosts), what, run);
    if (answer.kind !== 'refused') return answer.kind === 'done';
    const code = knownCode(answer.code);
    return code !== null && CONSEQUENCES[code].retry === 'never';
  });
  judge(scene, what, answer);
  return answer;
}

function judge({ world, model }: AttachScene, what: string, answer: Answer<unknown>): void {
  world.count(`attach: ${what.split(' ')[0]} ${answer.kind}`);
  const isInUse = answer.kind === 'refused' && answer.code === 'locked';
  if (answer.kind !== 'done' && !isInUse && !model.isTroubled)
    world.violate('calm', `cannot ${what}: ${JSON.stringify(answer)}`);
}

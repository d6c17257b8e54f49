/** What the operator does with volumes. */

import { timeText } from '../../../src/database/history/moment.ts';
import { beforeChange } from '../intercept.ts';
import { localFolder } from '../volume/folders.ts';
import { runJob } from '../volume/job.ts';
import type { ManageScene } from './scene.ts';

const AIMED = ['kill', 'power', 'blackout', 'isolate', 'cut', 'pause'] as const;

/** The collector looks for garbage every second. */
const COLLECTED_MS = 5000;

/** Like `liveThrough`, with faults that meet the commands. */
export async function liveThroughFaults(scene: ManageScene): Promise<void> {
  const { world, draw } = scene;
  scene.onCommand = (machine) => {
    if (world.faults.count > 0 || !draw.percent(45)) return;
    const victim = draw.percent(70) ? machine : scene.cluster.any(draw);
    world.clock.after(draw.exponential(draw.pick([10, 50, 200])), () => {
      void scene.inject(draw.pick(AIMED), victim, draw.pick([100, 1500, 8000]));
    });
  };
  await liveThrough(scene);
}

/** A volume is made, forked and dropped. Another takes its name, and both come back. */
export async function liveThrough(scene: ManageScene): Promise<void> {
  await scene.create('shop');
  await scene.forkInUse('shop', 'test');
  await forkEarlier(scene, 'shop', 'past');
  const first = await scene.drop('shop');
  await scene.create('shop');
  await scene.write('shop');
  await scene.pause(COLLECTED_MS);
  const refused = await scene.ask('undrop', ({ management }) => management.undrop(first));
  scene.expect(refused.kind !== 'done', 'an undrop has taken the name of another volume');
  const second = await scene.drop('shop');
  await scene.pause(COLLECTED_MS);
  await scene.undrop(first);
  await scene.undropAs(second, 'second');
  await scene.write('test');
  for (const volume of scene.lives.keys()) await scene.compare(volume);
  await scene.checkNoLeftovers();
}

/** Other requests come just before the transaction that decides a drop or a creation. */
export async function race(scene: ManageScene): Promise<void> {
  await scene.create('shop');
  await mountBeforeDrop(scene);
  await growBeforeDrop(scene);
  await dieInCreation(scene);
  await dropBeforeFinish(scene);
  await restoreBeside(scene);
}

/** Writes to a volume, and forks the moment before that. */
export async function forkEarlier(scene: ManageScene, volume: string, copy: string): Promise<void> {
  await scene.compare(volume);
  await scene.pause(100);
  const life = scene.lifeOf(volume).fork();
  const moment = { kind: 'time', at: timeText(scene.world.clock.calendar()) } as const;
  await scene.pause(100);
  await scene.write(volume);
  await scene.command('fork at', copy, (one) => one.fork({ volume, copy, moment, settings: {} }));
  await scene.adopt(copy, life);
}

async function mountBeforeDrop(scene: ManageScene): Promise<void> {
  const hold = scene.holding('shop', () => scene.world.sleep(5000));
  await expectNoDrop(scene, () => Promise.race([scene.get('hold', hold), scene.pause(2000)]));
}

async function growBeforeDrop(scene: ManageScene): Promise<void> {
  const grow = scene.holding('shop', (programs) => programs.perform(runJob));
  await expectNoDrop(scene, () => scene.get('add a database', grow));
}

async function expectNoDrop(scene: ManageScene, act: () => Promise<unknown>): Promise<void> {
  using _before = beforeChange(([, , kind]) => kind === 'drop', act);
  const { kind } = await scene.ask('drop', ({ management }) => management.drop('shop', false));
  if (kind !== 'refused') throw new Error('A volume was dropped although it had changed');
  await scene.compare('shop');
}

async function dieInCreation(scene: ManageScene): Promise<void> {
  async function* dying(): ReturnType<ReturnType<typeof localFolder>['walk']> {
    yield* localFolder(true).walk(new Set());
    await scene.pause(500);
    await scene.inject('power', scene.first, 100);
    await Promise.withResolvers().promise;
  }
  const request = { volume: 'half', settings: {}, source: dying() };
  await scene.ask('create half', ({ management }) => management.create(request), scene.first);
  await scene.pause(8000);
  const { kind } = await scene.ask('attach half', ({ attachments }) =>
    attachments.attach('half', new AbortController()),
  );
  if (kind !== 'refused') throw new Error('A half-made volume was attached');
  await scene.create('half');
}

async function dropBeforeFinish(scene: ManageScene): Promise<void> {
  const isFinish = ([sql]: readonly unknown[]): boolean => String(sql).includes('.unfinished');
  using _before = beforeChange(isFinish, () => scene.create('twice'));
  const request = { volume: 'twice', settings: {}, source: null };
  const { kind } = await scene.ask('create twice', ({ management }) => management.create(request));
  scene.expect(kind === 'refused', 'two creations of one volume have both succeeded');
  await scene.compare('twice');
}

/** One volume is restored while the undrop of another waits for its decision. */
async function restoreBeside(scene: ManageScene): Promise<void> {
  const dropped = await scene.drop('half');
  const at = timeText(scene.world.clock.calendar());
  const request = { token: 'beside', volumes: ['shop'], at, isForced: false };
  const restore = async (): Promise<void> => {
    const { kind } = await scene.ask('restore shop', ({ restores }) => restores.restore(request));
    scene.expect(kind === 'done', 'the restore of one volume has blocked that of another');
    scene.world.count('manage: restores side by side');
  };
  using _before = beforeChange(([sql]) => sql.includes('SET outcome'), restore);
  await scene.undrop(dropped);
  await scene.compare('shop');
}

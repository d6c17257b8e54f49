/** Commands with versions compete for two volumes, as under `quorlite volume mount --wait`. */

import { Admission } from '../../../src/application/mount-commands/admission.ts';
import { isOlder } from '../../../src/base/pure/app-versions.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import { sleep, whenAborted } from '../../../src/base/system/waiting.ts';
import type { Parts } from '../../../src/cluster/control/parts.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { CommandReport } from '../../../src/volume/service/command-reports.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import type { Answer } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { CUT_OFF_MS } from './model.ts';
import { dropAndUndo, fork, reread, restore } from './operator.ts';
import { type AttachScene, SOON_MS, valueOf } from './scene.ts';

const VOLUMES = ['db', 'files'];

/** One run of a command. */
interface CommandRun {
  readonly version: string | null;
  readonly volumes?: readonly string[];
  readonly wait?: boolean;
  readonly force?: boolean;
  readonly patienceMs?: number;
  readonly runMs?: number;
  readonly isSick?: boolean;
  /** Delays the command between getting its volumes and storing its version. */
  readonly stallMs?: number;
  /** Delays each request for the volumes, as the turns of other volumes do. */
  readonly lateMs?: number;
}

/** What a node has for its commands. */
interface CommandHost {
  readonly admission: Admission;
  readonly waiting: Set<CommandReport>;
}

/** A restart that lets nobody go first takes less than this. */
const RESTART_MS = 1500;

/** Machines get new versions at random, and their units start the commands again and again. */
export async function deployAtRandom(scene: AttachScene): Promise<void> {
  const { faults, world } = scene;
  const commands = new Commands(scene);
  world.isWorking = false;
  await scene.create(...VOLUMES);
  world.isWorking = true;
  let newest = 1;
  const unit = async (machine: Machine): Promise<void> => {
    const draw = world.drawFor(`unit ${machine.id}`);
    for (let installed = 1; world.isWorking; await world.sleep(draw.below(300))) {
      if (draw.percent(30)) newest++;
      if (draw.percent(60)) installed = newest;
      await commands.run(machine, {
        version: String(installed),
        wait: draw.percent(80),
        force: draw.percent(20),
        patienceMs: 3000,
        runMs: draw.below(draw.pick([20, 1000])),
        isSick: draw.percent(10),
        stallMs: draw.pick([0, 0, 500]),
      });
    }
  };
  const units = Promise.all(scene.hosts.map(unit));
  await world.sleep(world.plan.workMs);
  world.isWorking = false;
  await Promise.all([faults.repairAll(), units]);
  await scene.expectSoon('the newest version does not start', async () => {
    const run = { version: String(newest), wait: true };
    return (await commands.run(scene.draw.pick(scene.hosts), run)).kind === 'done';
  });
}

/** An old standby, a sick holder, a deposed one, and the operator's acts. */
export async function guardVersions(scene: AttachScene): Promise<void> {
  await scene.create(...VOLUMES);
  for (const volume of VOLUMES) await reread(scene, volume);
  const commands = new Commands(scene);
  const { leader, one, other } = scene.cast;
  const old = { version: '9' };
  const current = { version: '10' };
  // The version of a command that has lost its volumes before its start must not count.
  valueOf(await commands.run(one, old));
  const stalled = commands.run(one, { version: '11', stallMs: 5000 });
  await scene.pause(2000);
  valueOf(await commands.run(other, { ...old, force: true, runMs: 6000 }));
  scene.expectRefused(await stalled, 'is in use');
  // The old standby gets the volumes right after the new version's first start.
  await restore(scene, VOLUMES, async () => {
    const deployed = commands.run(one, { ...current, stallMs: 2000 });
    await scene.pause(1000);
    const late = await commands.run(other, { ...old, wait: true, patienceMs: 5000 });
    scene.expectRefused(late, 'the caller has gone');
    valueOf(await deployed);
  });
  await dropAndUndo(scene, 'db');
  await fork(scene, 'db', 'copy');
  for (const volume of [...VOLUMES, 'copy'])
    scene.expectRefused(await commands.run(other, { ...old, volumes: [volume] }), 'version 10');
  scene.expectRefused(await commands.run(other, { version: null }), 'without a version');
  const standby = commands.run(other, { ...old, wait: true });
  valueOf(await commands.run(one, { ...current, isSick: true }));
  const again = commands.run(one, { ...current, wait: true });
  await scene.pause(1000);
  const moved = valueOf(await commands.run(leader, { ...current, wait: true }));
  scene.expect(moved < valueOf(await again), 'the sick machine has not let another go first');
  commands.forget();
  for (const volume of VOLUMES)
    await scene.ask(leader, 'go back', (all) => all.management.set(volume, { appVersion: '9' }));
  valueOf(await standby);
}

/** A restart moves the volumes to a standby, even a busy one. Without one, it loses no time. */
export async function moveByRestart(scene: AttachScene): Promise<void> {
  const { world } = scene;
  await scene.create(...VOLUMES);
  const commands = new Commands(scene);
  const { one, other } = scene.cast;
  const unit = { version: null, wait: true };
  const restartBeside = async (standby: CommandRun | null) => {
    const first = commands.run(one, { ...unit, runMs: 3000 });
    await scene.pause(1500);
    const waiting = standby && commands.run(other, standby);
    valueOf(await first);
    const endedMs = world.now;
    const restarted = valueOf(await commands.run(one, unit));
    const isQuick = world.now - endedMs < RESTART_MS;
    return { isQuick, hasMoved: waiting !== null && valueOf(await waiting) < restarted };
  };
  const alone = await restartBeside(null);
  scene.expect(alone.isQuick, 'a restart has waited for nobody');
  const busy = await restartBeside({ ...unit, lateMs: 4000 });
  scene.expect(busy.hasMoved, 'a restarted command has overtaken a standby');
  await scene.insist(other, 'drain', ({ db }) => db.cluster.drain(other.id));
  const drained = await restartBeside(unit);
  scene.expect(!drained.hasMoved, 'a restart has moved the volumes to a drained node');
}

/** Runs commands, and checks that no later tenure starts an older version. */
class Commands {
  readonly #scene: AttachScene;
  readonly #hosts = new WeakMap<AssembledNode, CommandHost>();
  readonly #started = new Map<number, string | null>();

  constructor(scene: AttachScene) {
    this.#scene = scene;
  }

  /** The operator goes back on purpose. */
  forget(): void {
    this.#started.clear();
  }

  /** Answers with the command's tenure, when the command has ended. */
  run(machine: Machine, run: CommandRun): Promise<Answer<number>> {
    const { volumes = VOLUMES, wait = false, force = false, stallMs = 0, runMs = 0 } = run;
    return this.#scene.ask(machine, `start ${run.version}`, async (all, node) => {
      const { parts } = await node.application.whenEntered();
      const host = this.#hosts.get(node) ?? hostOf(parts, all);
      this.#hosts.set(node, host);
      const { admission, waiting } = host;
      const report: CommandReport = {
        volumes,
        state: 'ready',
        version: run.version,
        problem: null,
      };
      const caller = new AbortController();
      const leave = (): void => caller.abort(new QuorliteError('timeout', 'the caller has gone'));
      node.clock.after(run.patienceMs ?? SOON_MS, leave);
      const request = { volumes, wait, force, cutOffMs: CUT_OFF_MS, onWait: () => {} };
      const admitting = admission.admit({
        ...request,
        signal: caller.signal,
        inspect: () => Promise.resolve(run.version),
        onLook: ({ obstacle }) =>
          obstacle === null ? waiting.add(report) : waiting.delete(report),
        async take(signal) {
          if (run.lateMs !== undefined) await sleep(node.clock, run.lateMs, signal);
          const held = await all.attachments.attachAll(volumes, { ...request, signal });
          await sleep(node.clock, stallMs);
          return { ...held, closed: whenAborted(held.over) };
        },
      });
      const taken = await admitting.finally(() => waiting.delete(report));
      this.#onStart(taken.tenure, run.version);
      await sleep(node.clock, runMs, taken.over);
      const freed = taken.release();
      if (run.isSick === true) void admission.letOthersGoFirst(volumes, freed);
      await freed;
      parts.scope.spawn(admission.letStandbysGoFirst(volumes));
      return taken.tenure;
    });
  }

  #onStart(tenure: number, version: string | null): void {
    this.#scene.world.count('attach: version started');
    for (const [other, its] of this.#started) {
      const isWrong = other < tenure ? isOlder(version, its) : isOlder(its, version);
      this.#scene.expect(!isWrong, `term ${tenure} has version ${version}, and ${other} ${its}`);
    }
    this.#started.set(tenure, version);
  }
}

function hostOf(parts: Parts, service: Volumes): CommandHost {
  const waiting = new Set<CommandReport>();
  service.reports.commands.follow(() => [...waiting]);
  return { admission: new Admission(parts, service), waiting };
}

import type { ApplicationInstance } from '../../../src/application/supervisor/supervisor.ts';
import { AssertionError } from '../../../src/base/pure/assert.ts';
import { messageOf, QuorliteError } from '../../../src/base/pure/errors.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { WaitSource } from '../../../src/volume/core/wait-rule.ts';
import type { VolumeStore } from '../../../src/volume/store/store.ts';
import { DatabaseReplaced } from '../../../src/volume/tables/group.ts';
import { OldPagesLost } from '../../../src/volume/tables/kept-versions.ts';
import type { FileCall } from '../../volume/folder.ts';
import { type ProgramParts, Programs } from '../../volume/programs.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import { GatedMount } from './gate.ts';
import { runJob } from './job.ts';
import { LARGE_LIMITS, runLargeCommit } from './large.ts';
import { runServer } from './server.ts';
import { delayCommits, runWriters } from './writers.ts';

/** What an instance runs on. */
export interface VolumeInstanceParts extends Pick<
  ProgramParts,
  'tenure' | 'model' | 'habits' | 'draw'
> {
  readonly world: World;
  readonly machine: Machine;
  readonly node: AssembledNode;
  readonly store: VolumeStore;
  readonly onNewName: () => void;
}

/** Why a store may end: its tenure or its node has. Any other failure must be waited out. */
const ENDINGS = /the volume is closed|its node has stopped|no longer active|another copy/;

/** An application on a volume. It ignores a request to stop for as long as it may. */
export class VolumeInstance implements ApplicationInstance {
  readonly exited: Promise<number | null>;
  readonly parts: VolumeInstanceParts;
  /** Null for a strict volume without the proxy. */
  readonly mount: GatedMount | null;
  /** Its programs, once they have stopped working by themselves. */
  idle: Programs | null = null;
  stagesCommits = true;
  readonly #durability: VolumeStore['runDurability'];
  #callsLeft = Infinity;
  #programs: Programs | null = null;

  constructor(parts: VolumeInstanceParts) {
    const { store } = parts;
    const { proxy, durability = store.runDurability } = parts.world.plan;
    this.parts = parts;
    this.#durability = durability;
    this.mount = proxy || durability === 'fsync' ? new GatedMount(parts) : null;
    this.exited = new Promise((resolve) => {
      if (store.ended.aborted) resolve(null);
      store.ended.addEventListener('abort', () => resolve(null));
    });
    void this.exited.then(() => this.#judge(store.ended.reason));
    this.#work().catch((error: unknown) => {
      if (store.ended.aborted && !(error instanceof QuorliteError)) this.#judge(error);
      store.close(error);
    });
  }

  get isRunning(): boolean {
    const { store, machine, node } = this.parts;
    return !store.ended.aborted && machine.running?.node === node;
  }

  readonly hold = (): Promise<void> | null => this.mount?.gate() ?? null;

  /** Resolves when a majority has all its changes, and their databases have names. */
  async drain(): Promise<void> {
    if (this.mount !== null) await this.mount.gate();
    await this.parts.store.settled();
    if (this.#durability === 'fsync') await this.#programs?.onDrained();
  }

  stop(graceMs: number): void {
    this.parts.node.clock.after(graceMs, () => this.parts.store.close());
  }

  dispose(): void {
    this.#programs?.dispose();
  }

  async #work(): Promise<void> {
    const { world, node, machine, store, draw, tenure } = this.parts;
    const rule = world.plan.proxy === 'gate' ? 'gate' : this.#durability;
    const waits: WaitSource = { rule, mode: () => store.waits.mode };
    store.waits.start(rule);
    const usual = await store.start();
    const given = {
      ...usual,
      limits: { ...usual.limits, ...(world.plan.hasLargeCommits && LARGE_LIMITS) },
    };
    const start = draw.percent(15)
      ? { ...given, limits: { ...given.limits, commitPages: 12 } }
      : given;
    this.stagesCommits = start === given;
    const nowNs = (): bigint => BigInt(Math.floor(node.clock.calendar())) * 1_000_000n;
    const beforeCall = (call: FileCall, isPromise: boolean): void => {
      if (isPromise) world.onPromise(call.kind, machine.number);
      if (rule === 'fsync') this.#aimAtFsync(isPromise);
      this.#aimAt(call);
    };
    const onNoSpace = (): Promise<void> => this.#onNoSpace();
    const proxied = this.mount && { store: this.mount, proxied: this.mount };
    const whenReturned = (): Promise<void> | null =>
      machine.lifetime?.time === world.now ? null : sleep(node.clock, 0);
    const hooks = { nowNs, onNoSpace, beforeCall, whenReturned };
    const programs = await Programs.start({ ...this.parts, ...proxied, ...hooks, waits, start });
    this.#programs = programs;
    this.mount?.onReturned();
    world.count('volume compared');
    if (world.plan.hasWriters) delayCommits(store, () => sleep(node.clock, draw.pick([0, 0, 40])));
    while (world.isWorking && !world.plan.hasScriptedCalls) {
      store.ended.throwIfAborted();
      // The mount's process dies, or a fault hits this machine, in the middle of the next calls.
      if (draw.percent(5)) this.stop(draw.exponential(draw.pick([2, 20])));
      if (draw.percent(15)) world.onLocked(machine.number);
      const did = await this.#step(programs);
      world.note(`copy ${tenure}`, did);
      world.count(`volume ${did}`);
      if (draw.percent(30)) await sleep(node.clock, draw.exponential(world.plan.thinkMs));
    }
    this.#callsLeft = Infinity;
    await this.drain();
    this.idle = programs;
  }

  /** A refused call has changed nothing, so the program repeats it. */
  async #onNoSpace(): Promise<void> {
    const { world, node, store } = this.parts;
    if (!world.space.wasShort) world.violate('volume', 'a call got ENOSPC, and no disk was full');
    world.count('volume ENOSPC');
    world.space.refusals++;
    await sleep(node.clock, 200);
    store.ended.throwIfAborted();
  }

  #step(programs: Programs): Promise<string> {
    const { world, habits, draw } = this.parts;
    if (world.plan.hasLargeCommits && draw.percent(40)) return runLargeCommit(programs, this.parts);
    const hasJobs = world.plan.restores !== undefined && habits.handlesFiles;
    if (hasJobs && draw.percent(8)) return programs.perform(runJob);
    if (world.plan.hasServer && programs.folder.names.has('sql') && draw.percent(10))
      return this.#serve(programs);
    if (!world.plan.hasWriters || draw.percent(60)) return programs.step();
    return runWriters(programs, draw, () => {
      if (draw.percent(30)) this.stop(draw.below(40));
    });
  }

  async #serve(programs: Programs): Promise<string> {
    const { draw } = this.parts;
    await programs.perform((recording) => {
      runServer(recording, draw);
      if (draw.percent(70)) this.#callsLeft = draw.between(1, recording.calls.length);
    });
    return 'server';
  }

  /** Lets the mount die just after a promise, or sets the volume to `strict` between two calls. */
  #aimAtFsync(isPromise: boolean): void {
    const { world, store, draw } = this.parts;
    if (!world.isWorking || this.idle !== null) return;
    if (isPromise && draw.percent(3)) this.#callsLeft = 2;
    if (draw.below(1000) > 0) return;
    store.waits.becomeStrict();
    this.#programs?.onStrict();
  }

  /** Lets the mount die during a commit over two files, or between the ends of their journals. */
  #aimAt(call: FileCall): void {
    const { store, draw, onNewName } = this.parts;
    if (call.kind === 'make') onNewName();
    if (--this.#callsLeft === 0) store.close();
    if (call.kind !== 'remove' || !call.path.includes('-mj')) return;
    if (draw.percent(25)) this.stop(draw.exponential(5));
    else if (draw.percent(50)) this.#callsLeft = draw.between(1, 4);
  }

  #judge(reason: unknown): void {
    const { world, tenure } = this.parts;
    const text = messageOf(reason);
    world.note(`copy ${tenure}`, `ends: ${text}`);
    if (ENDINGS.test(text) || reason instanceof OldPagesLost) return;
    if (text.includes('as bytes: a disk is full') && world.space.wasShort) return;
    if (reason instanceof DatabaseReplaced && world.plan.restores !== undefined) return;
    const isExplained = reason instanceof AssertionError || !(reason instanceof Error);
    world.violate('volume', isExplained ? text : String(reason.stack));
  }
}

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { abortable } from '../../../src/base/system/abortable.ts';
import { Serial } from '../../../src/base/system/serial.ts';
import { sleep, whenAborted } from '../../../src/base/system/waiting.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { VolumeLimits } from '../../../src/volume/core/protocol.ts';
import type {
  AttachedVolume,
  Attachment,
} from '../../../src/volume/service/tenures/attachments.ts';
import { Programs } from '../../volume/programs.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf } from '../../volume/sqlite-program.ts';
import type { Program } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import type { AttachModel, Held } from './model.ts';

/** What a holder runs on. */
export interface HolderParts extends Pick<
  Attachment & AttachedVolume,
  'store' | 'tenure' | 'release'
> {
  readonly together: readonly string[];
  /** Whether `release` was called for any of those volumes. */
  readonly isReleased: () => boolean;
  readonly world: World;
  readonly model: AttachModel;
  readonly machine: Machine;
  readonly node: AssembledNode;
}

/** Why a store may end. Any other failure must be waited out. */
const ENDINGS =
  /is closed|its node|node has stopped|no longer|another copy|was restored|a disk is full/;

/** No call waits longer than the faults last, and one request that times out. */
const CALL_MS = 150_000;

/**
 * The programs of one tenure on a volume. Their first act is to compare all files with the model.
 */
export class Holder implements Held {
  readonly volume: string;
  readonly together: readonly string[];
  readonly metadata: number;
  readonly tenure: number;
  readonly machine: Machine;
  /** How many calls have got `ENOSPC`. */
  refusals = 0;
  /** Limits that replace the node's. Set them before the first call. */
  limits: Partial<VolumeLimits> = {};
  readonly #parts: HolderParts;
  readonly #calls = new Serial();
  #programs: Programs | null = null;

  constructor(parts: HolderParts) {
    const { store } = parts;
    this.#parts = parts;
    this.volume = store.name;
    this.together = parts.together;
    this.metadata = store.metadata.id;
    this.tenure = parts.tenure;
    this.machine = parts.machine;
    parts.world.note(this.machine.id, `holds ${this.volume} in term ${this.tenure}`);
    void whenAborted(store.ended).then(() => this.#onEnded(store.ended.reason));
  }

  get isLive(): boolean {
    const { store, node } = this.#parts;
    return !store.ended.aborted && this.machine.running?.node === node;
  }

  /** Like the next two, it returns whether it has finished before the end of the tenure. */
  read(): Promise<boolean> {
    return this.#use(() => Promise.resolve());
  }

  /** Does anything with files or SQLite. */
  step(): Promise<boolean> {
    return this.#use((programs) => programs.step());
  }

  /** Commits a row to a volume that has had no `step`. */
  commit(bytes = 10): Promise<boolean> {
    return this.#use((programs) => programs.perform((recording) => addRow(recording, bytes)));
  }

  /** What `df` shows as available. */
  get roomBytes(): number {
    return this.#parts.store.account.report.bytes;
  }

  perform(program: Program): Promise<boolean> {
    const draw = this.#parts.world.drawFor(`program ${this.#parts.world.now}`);
    return this.#use((programs) => programs.perform((recording) => program(recording, draw)));
  }

  /** Call it inside the process. */
  close(): Promise<void> {
    return this.#parts.release();
  }

  async release(): Promise<void> {
    if (this.isLive) await this.machine.ask(() => this.close());
  }

  dispose(): void {
    this.#programs?.dispose();
  }

  #use(act: (programs: Programs) => Promise<unknown>): Promise<boolean> {
    const { world, store } = this.#parts;
    const run = async (): Promise<void> => {
      this.#programs ??= await this.#start();
      await act(this.#programs);
    };
    const judged = (): Promise<void> =>
      run().catch((error: unknown) => {
        this.#checkEnding(error);
        store.close(error);
      });
    return this.#calls.run(async () => {
      if (!this.isLive) return false;
      const timer = world.clock.after(CALL_MS, () => {
        world.violate('available', `a call of term ${this.tenure} does not return`);
        void this.release();
      });
      const { kind } = await this.machine.ask(() => abortable(judged, store.ended));
      timer.cancel();
      return kind === 'done';
    });
  }

  async #start(): Promise<Programs> {
    const { world, model, machine, node, store, tenure } = this.#parts;
    const contents = model.contentsOf(this.volume).modelOf(store.metadata.id);
    const start = await store.start();
    const programs = await Programs.start({
      tenure,
      store,
      model: contents,
      start: { ...start, limits: { ...start.limits, ...this.limits } },
      habits: must(world.plan.volume, () => 'The plan has no habits'),
      draw: world.drawFor(`holder ${tenure}`),
      nowNs: () => BigInt(Math.floor(node.clock.calendar())) * 1_000_000n,
      onNoSpace: () => this.#onNoSpace(),
      whenReturned: () => (machine.lifetime?.time === world.now ? null : sleep(node.clock, 0)),
    });
    world.count('attach: compared');
    return programs;
  }

  async #onNoSpace(): Promise<void> {
    const { world, model, node, store } = this.#parts;
    if (!world.space.wasShort && !model.limited.has(this.volume))
      world.violate('volume', `${this.volume} has no limit, and a call got ENOSPC`);
    world.count('attach: ENOSPC');
    this.refusals++;
    await sleep(node.clock, 200);
    store.ended.throwIfAborted();
  }

  #onEnded(reason: unknown): void {
    const { world, model } = this.#parts;
    world.note(this.machine.id, `ends term ${this.tenure}: ${messageOf(reason)}`);
    this.#checkEnding(reason);
    model.onEnded(this);
    if (!this.#parts.isReleased()) model.onTaken(this, messageOf(reason));
  }

  #checkEnding(reason: unknown): void {
    const text = messageOf(reason);
    this.#parts.world.violate('volume', ENDINGS.test(text) ? null : `${this.volume}: ${text}`);
  }
}

function addRow(recording: Recording, bytes: number): void {
  recording.withSqlite((open) => {
    const connection = open('a.db');
    connection.exec(insertOf({ rows: 1, bytes }));
    connection.close();
  });
  recording.promise();
}

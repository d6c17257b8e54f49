/** Recovers a copy of a disk as an operator would, and reads all that the node then serves. */

import { messageOf } from '../../../src/base/pure/errors.ts';
import type { DatabaseRecord } from '../../../src/cluster/catalog/records.ts';
import { recoveryPathIn } from '../../../src/cluster/databases/recovery.ts';
import { type DiskImage, writeImage } from '../../common/disk-image.ts';
import type { Draw } from '../../common/random.ts';
import { SimulatedKernel } from '../../volume/kernel.ts';
import type { Cluster } from '../cluster.ts';
import { DATA, Machine, type Running } from '../machine.ts';
import { drawRoom } from '../recover.ts';
import type { States } from '../states.ts';
import { isFile } from './catch-ups.ts';
import { Commits } from './commits.ts';
import { type Content, EMPTY } from './contents.ts';
import type { DiskCopy } from './copies.ts';
import { planCopy, type PrintedPlan, recoverCopy } from './printed-plan.ts';

/** A database of the recovered node. */
export interface FoundDatabase {
  readonly record: DatabaseRecord;
  /** A text says why it cannot be read. */
  readonly content: Content | string;
  /** For the metadata of a volume: why a blob or a file cannot be read, or null. */
  readonly unreadable: string | null;
  /** Whether the volume was mounted. Only attached volumes can be, without their application. */
  readonly mount: 'mounted' | 'refused' | 'not tried';
}

/** What the command has printed, and what the node has then. */
export interface Recovered {
  readonly plan: PrintedPlan;
  readonly databases: readonly FoundDatabase[];
  readonly losses: readonly string[];
  /** The states that the command and the node have gone through. */
  readonly commits: Commits;
}

/** A broken promise. `kind` is the same for all failures of one sort. */
export interface Failure {
  readonly kind: string;
  readonly text: string;
}

/** The node serves within this time. */
const SOON_MS = 90_000;

/** The recovery of one copy, in a world without other machines. Call `run` once. */
export class CopyRecovery {
  readonly #copy: DiskCopy;
  readonly #cluster: Cluster;
  readonly #states: States;
  readonly #commits: Commits;
  readonly #draw: Draw;
  readonly #machine: Machine;
  #exit: string | null = null;

  constructor(copy: DiskCopy, cluster: Cluster, states: States) {
    const { world, bucket } = cluster;
    const { command, ...identity } = copy.machine;
    this.#copy = copy;
    this.#cluster = cluster;
    this.#states = states;
    this.#commits = new Commits(states, () => true);
    this.#draw = world.drawFor(`copy ${copy.atMs}`);
    this.#machine = new Machine(world, { ...command, ...identity, bucket, receiver: () => {} });
    this.#machine.command = command;
    this.#machine.onExit = (error) => (this.#exit = messageOf(error));
    cluster.machines.push(this.#machine);
  }

  /** `acceptsLoss` gives up the archive of a story that has one. */
  async run(acceptsLoss: boolean): Promise<Recovered | Failure> {
    const { world } = this.#cluster;
    const machine = this.#machine;
    writeImage(machine.disk, this.#copy.image);
    const room = drawRoom(world, machine, this.#draw);
    await planCopy(world, machine);
    const changed = changedFilesOf(this.#copy.image, machine.disk.image('written')).join(', ');
    if (changed !== '') return { kind: 'a dry run that writes', text: `it has changed ${changed}` };
    const plan = await recoverCopy(world, machine, acceptsLoss);
    if (typeof plan === 'string') return { kind: 'a refusal', text: plan };
    machine.start();
    while (this.#draw.percent(30)) {
      await world.sleep(this.#draw.exponential(this.#draw.pick([100, 600])));
      machine.crash('power');
      // The first plan still holds, whatever a second one says.
      const again = this.#draw.percent(40) ? await recoverCopy(world, machine, acceptsLoss) : null;
      if (typeof again === 'string') return { kind: 'a refusal to repeat', text: again };
      machine.start();
    }
    const silence = await world.eventually(SOON_MS, () => this.#whyNotServing());
    const text = this.#exit ?? silence;
    if (text !== null) return { kind: 'no start', text };
    // A mount writes, and is not a part of the recovery.
    room[Symbol.dispose]();
    const databases = await this.#readAll();
    const losses = machine.running?.node.databases.recoveryLosses ?? [];
    if (this.#exit !== null) return { kind: 'an exit', text: this.#exit };
    return { plan, databases, losses, commits: this.#commits };
  }

  #whyNotServing(): Promise<string | null> | string | null {
    if (this.#exit !== null) return null;
    if (this.#machine.disk.find(recoveryPathIn(DATA)) !== undefined)
      return 'the recovery does not end';
    return this.#ask('list the databases', async (running) => {
      await running.db.databases.list();
      const { operations } = this.#states.partsOf(running).agent.catalog;
      if (operations.some(({ phase }) => phase === 'decided'))
        throw new Error('an operation lasts');
    });
  }

  /** A mount changes a volume, so all pages are read before the first. */
  async #readAll(): Promise<FoundDatabase[]> {
    const { running } = this.#machine;
    if (running === null) return [];
    const { databases } = this.#states.partsOf(running).agent.catalog;
    const found: FoundDatabase[] = [];
    for (const record of databases.values().filter(({ name }) => name !== null)) {
      const content = await this.#contentOf(record);
      found.push({ record, content, unreadable: null, mount: 'not tried' });
    }
    for (const [at, one] of found.entries())
      if (one.record.settings.volume !== undefined && !isFile(one.record))
        found[at] = { ...one, ...(await this.#readVolume(one)) };
    return found;
  }

  async #contentOf({ id, name }: DatabaseRecord): Promise<Content | string> {
    // A strong read commits an entry, whose state has all pages.
    const read = ({ db }: Running): Promise<unknown> =>
      db.database(String(name)).query('SELECT 1', [], { level: 'strong' });
    const { world } = this.#cluster;
    const complaint = await world.eventually(5000, () => this.#ask(`read ${name}`, read));
    return complaint ?? this.#commits.statesOf(id).at(-1)?.content ?? EMPTY;
  }

  async #readVolume(found: FoundDatabase): Promise<Pick<FoundDatabase, 'unreadable' | 'mount'>> {
    const { record, content } = found;
    const { volume = '', attached } = record.settings;
    const refs = typeof content === 'string' ? [] : (content.folder?.blobs ?? []);
    let mount: FoundDatabase['mount'] = 'not tried';
    const noBlob = await this.#ask(`read the blobs of ${volume}`, async (running) => {
      const blobs = this.#states.partsOf(running).node.blobs.ofVolume(volume);
      for (const ref of refs) await blobs.read(ref, 0, new Uint8Array(ref.length));
    });
    if (attached === undefined || attached.unfinished === true)
      return { unreadable: noBlob, mount };
    const noFile = await this.#ask(`mount ${volume}`, async ({ node }) => {
      const { attachments } = (await node.application.share()).volumes;
      const caller = new AbortController();
      node.clock.after(SOON_MS, () => caller.abort(new Error('the mount waits')));
      mount = 'refused';
      await using attachment = await attachments.attach(volume, {
        signal: caller.signal,
        wait: true,
      });
      const start = await attachment.store.start();
      mount = 'mounted';
      await new SimulatedKernel(attachment.store, start, () => 0n).readAll();
    });
    return { unreadable: noBlob ?? noFile, mount };
  }

  /** Returns why a request has failed, or null. */
  async #ask(what: string, run: (running: Running) => Promise<unknown>): Promise<string | null> {
    const late = this.#cluster.world.sleep(2 * SOON_MS).then(() => ({ kind: 'late' }) as const);
    const outcome = await Promise.race([this.#machine.ask(run), late]);
    if (outcome.kind === 'done') return null;
    return `cannot ${what}: ${outcome.kind === 'error' ? messageOf(outcome.error) : outcome.kind}`;
  }
}

function changedFilesOf(before: DiskImage, after: DiskImage): string[] {
  const isSame = (one?: Uint8Array, other?: Uint8Array): boolean =>
    one !== undefined && other !== undefined && Buffer.compare(one, other) === 0;
  const paths = new Set([...before.files.keys(), ...after.files.keys()]);
  return [...paths].filter((path) => !isSame(before.files.get(path), after.files.get(path)));
}

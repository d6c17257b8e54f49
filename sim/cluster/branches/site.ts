/** One cluster of a story: production, a clone of it, or a drill. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import type { Problem } from '../../../src/base/pure/problems/problem.ts';
import type { BranchId } from '../../../src/cluster/archive/branches/records.ts';
import { writeImage } from '../../common/disk-image.ts';
import { type Image, imageOf } from '../clones/site.ts';
import type { Answer, Cluster } from '../cluster.ts';
import { addressOf, Machine, type Restoring, type Running } from '../machine.ts';
import type { Past } from './model.ts';
import { type Storage, StorageClient } from './storage.ts';

/** How long a cluster may take to start and to answer. */
const ANSWER_MS = 40_000;

/** The problems that say nothing about data: a node has restarted, or a cluster has one node. */
const UNRELATED = /^(redundancy|members|placement|restarts?)$/;

/** The disks of all nodes at one moment, and what the model knew then. */
export interface SiteImage {
  readonly disks: readonly { readonly disk: Image; readonly machine: Machine }[];
  readonly past: Past;
  readonly branch: BranchId | null;
  readonly clockMs: number;
}

/** How a site gets its machines. A clone has the disks of an image at other addresses. */
export type Origin =
  | { readonly kind: 'new'; readonly size: number; readonly restores?: Restoring }
  | { readonly kind: 'image' | 'clone'; readonly image: SiteImage };

/** What the sites of a story share. */
export interface Surroundings {
  readonly cluster: Cluster;
  readonly storage: Storage;
  readonly nextNumber: () => number;
}

/** The machines of one cluster, and the past that they serve. They are off until `start`. */
export class Site {
  machines: readonly Machine[];
  past: Past;
  /** The branch that these disks have last written, or else were restored from. */
  branch: BranchId | null;
  /** Whether the archive has got a log object since the start. */
  hasUploaded = false;
  /** Whether the archive has had everything since the start. Nothing may stop the cluster then. */
  isEstablished = false;
  /** Whether `start` still waits for an answer. */
  isStarting = false;
  /** Why a node has exited or a write was refused, or null. */
  halt: string | null = null;
  readonly isRestored: boolean;
  readonly client: StorageClient;
  readonly #cluster: Cluster;
  /** The last `halt` that a newer archive has caused. */
  #refusal: string | null = null;

  constructor({ cluster, storage, nextNumber }: Surroundings, origin: Origin, past: Past) {
    const { world } = cluster;
    this.#cluster = cluster;
    this.past = past;
    this.isRestored = origin.kind === 'new' && origin.restores !== undefined;
    this.branch = origin.kind === 'new' ? null : origin.image.branch;
    this.client = new StorageClient(world, storage, (branch) => {
      // A copy refuses writes until it has found that it needs a branch of its own.
      if (branch !== this.branch && this.halt === this.#refusal) this.halt = null;
      this.branch = branch;
      this.hasUploaded = true;
    });
    const common = { role: 'voter', bucket: this.client, receiver: () => {} } as const;
    if (origin.kind === 'new') {
      const { size, restores } = origin;
      const numbers = Array.from({ length: size }, nextNumber);
      const options = { ...common, restores, join: numbers.map(addressOf), bootstrapExpect: size };
      this.machines = numbers.map((number) => new Machine(world, { ...options, number }));
    } else
      this.machines = origin.image.disks.map(({ disk, machine: { id, number, command } }) => {
        const place = origin.kind === 'clone' ? { number: nextNumber(), join: [] } : { number };
        const copy = new Machine(world, { ...common, ...command, ...place, id });
        writeImage(copy.disk, disk);
        world.wentBack.add(id);
        return copy;
      });
    for (const machine of this.machines) machine.onExit = (error) => (this.halt = messageOf(error));
  }

  get first(): Machine {
    return must(this.machines[0], () => 'A site has no machine');
  }

  /** What `quorlite status` lists. */
  get problems(): Problem[] {
    const all = this.first.running?.node.problems.current() ?? [];
    return all.filter(({ check }) => !UNRELATED.test(check));
  }

  /** Whether the cluster has stopped, or refuses writes. */
  get isHalted(): boolean {
    if (this.halt !== null) return true;
    this.#refusal = this.problems.find(({ kind }) => kind === 'archive-ahead')?.message ?? null;
    this.halt = this.#refusal;
    return this.halt !== null;
  }

  /** Starts all nodes, and waits until they answer or one has exited. */
  async start(): Promise<void> {
    this.halt = null;
    this.hasUploaded = false;
    this.isEstablished = false;
    this.isStarting = true;
    for (const machine of this.machines) machine.start();
    await this.read('list', ({ db }) => db.databases.list());
    this.isStarting = false;
  }

  crash(how: 'kill' | 'power'): void {
    for (const machine of this.machines) machine.crash(how);
  }

  takeImage(): SiteImage {
    const { states, writes, unproven } = this.past;
    return {
      disks: this.machines.map((machine) => ({ machine, disk: imageOf(machine) })),
      past: { states: new Map(states), writes: new Set(writes), unproven: new Set(unproven) },
      branch: this.branch,
      clockMs: this.#cluster.world.clock.calendar(),
    };
  }

  /** Sends a request once. */
  ask<T>(what: string, run: (running: Running) => Promise<T>): Promise<Answer<T>> {
    return this.#cluster.ask(this.first, { client: 'operator', what, run });
  }

  /** Repeats a request until it succeeds. Returns null if a node has exited. */
  async read<T>(what: string, run: (running: Running) => Promise<T>): Promise<T | null> {
    const { world } = this.#cluster;
    for (const endMs = world.now + ANSWER_MS; ; await world.sleep(100)) {
      const answer = this.first.running === null ? null : await this.ask(what, run);
      if (answer?.kind === 'done') return answer.value;
      if (this.halt !== null) return null;
      if (world.now > endMs) throw new Error(`Cannot ${what}: ${JSON.stringify(answer)}`);
    }
  }
}

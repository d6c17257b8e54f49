import { renameSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

import type { Clock } from '../../src/base/pure/clock.ts';
import { type Random, Sfc32 } from '../../src/base/pure/prng.ts';
import type { Shards } from '../../src/programs/sidecar/cluster/shards.ts';
import { openFile } from '../../src/programs/sidecar/file/install.ts';
import { Replicator, type ReplicatorOptions } from '../../src/programs/sidecar/replicator.ts';
import { type SidecarStatus, statusOf } from '../../src/programs/sidecar/status.ts';
import { rowsOf } from '../../test/sidecar/content.ts';
import { hashText } from '../common/random.ts';

/** The `Replicator` methods that a sidecar calls in each round, in the order used in production. */
export const STEPS = [
  'agree',
  'collect',
  'send',
  'receive',
  'copy',
  'scan',
  'resolve',
  'succeed',
  'maintain',
] as const;

/** One of `STEPS`, or the step that a sidecar runs every few seconds. */
export type Step = (typeof STEPS)[number] | 'connect';

/** Where a site runs. */
export interface Place {
  readonly path: string;
  readonly node: string;
  readonly shards: Shards;
  readonly clock: Clock;
}

/** An application, its SQLite file, and a sidecar that replicates the file step by step. */
export class Site {
  readonly path: string;
  readonly node: string;
  app: DatabaseSync;
  readonly warnings: string[] = [];
  /** How far this machine's wall clock is ahead. */
  skewMs = 0;
  /** Time that has passed at once, on both the wall clock and the monotonic clock. */
  skippedMs = 0;
  /** Options for the next start of the sidecar. */
  options: Partial<ReplicatorOptions> = {};
  /** This sidecar's access to the shards. Tests replace its methods to inject failures. */
  readonly shards: Shards;
  readonly #clock: Clock;
  readonly #random: Random;
  #replicator: Replicator | null = null;

  constructor({ path, node, shards, clock }: Place) {
    [this.path, this.node, this.shards] = [path, node, { ...shards }];
    this.#random = new Sfc32(hashText(node), 0);
    this.#clock = {
      now: () => clock.now() + this.skippedMs,
      calendar: () => clock.calendar() + this.skewMs + this.skippedMs,
      after: (delayMs, fire) => clock.after(delayMs, fire),
      defer: (run) => clock.defer(run),
      soon: (run) => clock.soon(run),
    };
    this.app = this.#open();
  }

  /** Whether the running sidecar knows that this file is a standby. */
  get isStandby(): boolean {
    const replica = this.#replicator?.replica;
    return replica?.role === 'standby' && replica.isAgreed && replica.file.get('tenure') === null;
  }

  /** Returns the sidecar, starting it if necessary. */
  get sidecar(): Replicator {
    if (this.#replicator !== null) return this.#replicator;
    const file = openFile(this.path, this.#clock);
    file.exec('PRAGMA synchronous = OFF');
    this.#replicator = new Replicator(file, this.shards, {
      include: [],
      exclude: [],
      transactionRows: 100_000,
      keys: null,
      drops: null,
      hasCommand: false,
      node: this.node,
      random: this.#random,
      warn: (message) => void this.warnings.push(message),
      ...this.options,
    });
    return this.#replicator;
  }

  /** The time on the monotonic clock. */
  get nowMs(): number {
    return this.#clock.now();
  }

  get status(): SidecarStatus {
    return statusOf(this.sidecar);
  }

  rows(sql: string): unknown[][] {
    return rowsOf(this.app, sql);
  }

  /** Runs each named step once. Returns whether any found work. */
  async step(...names: readonly Step[]): Promise<boolean> {
    let isBusy = false;
    for (const name of names)
      if ((await this.sidecar[name]([...this.sidecar.applied.keys()])) === true) isBusy = true;
    return isBusy;
  }

  /** Kills the sidecar, discarding its in-memory state. */
  crash(): void {
    this.#replicator?.replica.file[Symbol.dispose]();
    this.#replicator = null;
  }

  close(): void {
    this.crash();
    this.app.close();
  }

  /** Stops all, and puts the file at `path` in the place of this one. */
  replace(path: string): void {
    this.close();
    renameSync(path, this.path);
    this.app = this.#open();
  }

  #open(): DatabaseSync {
    const app = new DatabaseSync(this.path);
    app.exec('PRAGMA synchronous = OFF; PRAGMA journal_mode = WAL');
    app.function('julianday', () => this.#clock.calendar() / 86_400_000 + 2_440_587.5);
    return app;
  }
}

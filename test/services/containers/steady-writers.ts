import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../cluster/nodes.ts';
import type { Check } from '../volumes/application.ts';
import { urlOf } from './cluster.ts';
import type { ImageApplication } from './images.ts';
import type { EngineMachine } from './machine.ts';

const PAUSE_MS = { row: 100, upload: 500 };
const KINDS = ['row', 'upload'] as const;
const PROGRESS_MS = 180_000;

interface AcknowledgedWrite {
  readonly kind: (typeof KINDS)[number];
  readonly check: Check;
  readonly beganMs: number;
  readonly endedMs: number;
}

/** Writes rows and uploads at each machine, whether or not the application serves there. */
export class SteadyWriters implements AsyncDisposable {
  readonly application: ImageApplication;
  readonly #writes: AcknowledgedWrite[] = [];
  readonly #ended = new AbortController();
  readonly #running: readonly Promise<void>[];
  #sent = 0;

  constructor(application: ImageApplication, hosts: readonly EngineMachine[]) {
    this.application = application;
    this.#running = hosts.flatMap((host) => KINDS.map((kind) => this.#repeat(kind, host)));
  }

  /** Waits until a new write of each kind is acknowledged. */
  async written(): Promise<void> {
    const nowMs = Date.now();
    for (const kind of KINDS) {
      const find = (): AcknowledgedWrite | Promise<null> =>
        this.#writes.find((one) => one.kind === kind && one.beganMs > nowMs) ?? delay(100, null);
      await until(`a new ${kind} of ${this.application.name}`, find, PROGRESS_MS);
    }
  }

  /** Returns the longest time without an acknowledgement since `sinceMs`. */
  longestPauseMs(sinceMs: number): number {
    const times = this.#writes.map(({ endedMs }) => endedMs).filter((ms) => ms > sinceMs);
    return Math.max(...times.map((ms, at) => ms - (at === 0 ? sinceMs : times[at - 1])));
  }

  /** Fails unless a machine serves all acknowledged writes. Returns their counts as text. */
  async checkAll(host: EngineMachine): Promise<string> {
    assert(this.#ended.signal.aborted, 'The writers must have stopped');
    const lost: string[] = [];
    for (const { check, endedMs } of this.#writes) {
      await check(urlOf(this.application, host)).catch((error: unknown) =>
        lost.push(`${new Date(endedMs).toISOString()} ${String(error)}`),
      );
    }
    assert.deepEqual(lost, []);
    const byKind = Map.groupBy(this.#writes, ({ kind }) => kind);
    return [...byKind].map(([kind, { length }]) => `${length} ${kind}s`).join(' and ');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ended.abort();
    await Promise.all(this.#running);
  }

  async #repeat(kind: AcknowledgedWrite['kind'], host: EngineMachine): Promise<void> {
    const action = this.application.actions[kind];
    while (!this.#ended.signal.aborted) {
      const beganMs = Date.now();
      const name = `${kind}-${this.#sent++}-end`;
      const check = await action(urlOf(this.application, host), name).catch(() => null);
      if (check !== null) this.#writes.push({ kind, check, beganMs, endedMs: Date.now() });
      await delay(PAUSE_MS[kind]);
    }
  }
}

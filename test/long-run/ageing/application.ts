import { setTimeout as pause } from 'node:timers/promises';

import { messageOf } from '../../../src/base/pure/errors.ts';
import { type AgeingMachine, hasEnded, type HeldVolume } from './machine.ts';
import { keptRecordsOf, type VolumePlan } from './plan.ts';
import type { Recording } from './recording.ts';
import type { RecordRange } from './writer-calls.ts';

/** How soon an application notices that it must move. */
const POLL_MS = 500;
const RETRY_MS = 3000;

/** The user of one volume. It checks its records after each mount, and retries after a failure. */
export class AgeingApplication {
  readonly plan: VolumePlan;
  /** Where the application should run. Null stops it for good. */
  wanted: AgeingMachine | null;
  /** Where it has checked its records, and writes. */
  running: AgeingMachine | null = null;
  /** The number of the last record that is durable. */
  acknowledged = 0;
  readonly #recording: Recording;
  #dueMs = 0;

  constructor(plan: VolumePlan, home: AgeingMachine, recording: Recording) {
    this.plan = plan;
    this.wanted = home;
    this.#recording = recording;
  }

  /** The acknowledged records that no purge can have deleted, even by a write in progress. */
  get kept(): RecordRange {
    const last = this.acknowledged;
    return { first: Math.max(1, last + 1 - keptRecordsOf(this.plan)), last };
  }

  /** Runs until `wanted` is null. It never rejects. */
  async run(): Promise<void> {
    while (this.wanted !== null) {
      const machine = this.wanted;
      const { outages } = machine;
      const isKilled = (): boolean => machine.outages !== outages;
      try {
        await this.#runOn(machine, isKilled);
      } catch (error) {
        if (isKilled()) continue;
        const text = `${this.plan.name} on ${machine.id}: ${messageOf(error)}`;
        this.#recording.note({ kind: 'error', text });
        await pause(RETRY_MS);
      }
    }
  }

  /** Opens a folder with this volume or a fork of it, and notes whether it has the records. */
  async verify(machine: AgeingMachine, folder: string, range: RecordRange): Promise<void> {
    await machine.writer.call('open', folder, this.plan);
    const lost = await machine.writer.call('findLost', folder, range);
    const text = `${this.plan.name} on ${machine.id}, records ${range.first} to ${range.last}`;
    if (lost.length === 0) this.#recording.note({ kind: 'verified', text });
    else this.#recording.note({ kind: 'loss', text: `${text}: ${lost.length} from ${lost[0]} on` });
  }

  async #runOn(machine: AgeingMachine, isKilled: () => boolean): Promise<void> {
    const held = await machine.mount(this.plan.name, this.plan.name);
    try {
      await this.verify(machine, held.folder, this.kept);
      this.running = machine;
      while (this.wanted === machine) await this.#writeIfDue(machine, held);
    } finally {
      this.running = null;
      if (!isKilled())
        await this.#recording.attempt(`unmount ${this.plan.name}`, () => machine.unmount(held));
    }
  }

  async #writeIfDue(machine: AgeingMachine, { folder, command }: HeldVolume): Promise<void> {
    if (hasEnded(command)) throw new Error(`the mount has ended with ${command.exitCode}`);
    const nowMs = performance.now();
    if (nowMs < this.#dueMs) return await pause(Math.min(POLL_MS, Math.ceil(this.#dueMs - nowMs)));
    const ms = await machine.writer.call('write', folder, this.acknowledged + 1);
    this.acknowledged++;
    this.#dueMs = nowMs + this.plan.everyMs;
    this.#recording.addLatency(this.plan.name, ms);
  }
}

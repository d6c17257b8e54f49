/** The files of an ageing run. The verdict needs nothing else. */
import fs from 'node:fs';
import { join } from 'node:path';

import { messageOf } from '../../../src/base/pure/errors.ts';
import { RESULTS } from '../results.ts';

/** Measurements by name. Each name ends with its unit, unless it is a count. */
export type Readings = Record<string, number>;

/** The cluster at one time. */
export interface AgeingSample {
  readonly atS: number;
  /** The load average of the computer, which other programs may share. */
  readonly load: number;
  /** The machines that are up. */
  readonly machines: Readonly<Record<string, Readings>>;
  /** For each volume and the control, the writes since the last sample. */
  readonly latenciesMs: Readonly<Record<string, readonly number[]>>;
}

/** Something that has happened. A `loss` or an `error` fails the run. */
export type AgeingEvent =
  | { readonly kind: 'begin'; readonly durationS: number }
  | { readonly kind: 'step' | 'verified' | 'loss' | 'error'; readonly text: string }
  | { readonly kind: 'end' };

/** All that a run has recorded. */
export interface AgeingRecord {
  readonly samples: readonly AgeingSample[];
  readonly events: readonly AgeingEvent[];
}

/** Appends to the files at once, so that they can be read during the run. */
export class Recording {
  readonly out: string;
  #beganMs = performance.now();
  #latenciesMs: Record<string, number[]> = {};

  constructor(out: string) {
    this.out = out;
    fs.mkdirSync(out, { recursive: true });
    for (const name of Object.values(RESULTS)) fs.rmSync(join(out, name), { force: true });
    fs.writeFileSync(join(out, RESULTS.samples), '');
  }

  /** The time since the event `begin`. */
  get elapsedMs(): number {
    return performance.now() - this.#beganMs;
  }

  note(event: AgeingEvent): void {
    if (event.kind === 'begin') this.#beganMs = performance.now();
    const line = this.#append(RESULTS.events, { time: new Date(), ...event });
    if (event.kind !== 'verified') process.stdout.write(`${line}\n`);
  }

  /** Awaits `work`, and notes its failure as an error. */
  async attempt(what: string, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.note({ kind: 'error', text: `${what}: ${messageOf(error)}` });
    }
  }

  /** Adds a write to the next sample. */
  addLatency(volume: string, ms: number): void {
    this.#latenciesMs[volume] ??= [];
    this.#latenciesMs[volume].push(Number(ms.toFixed(2)));
  }

  addSample(measured: Pick<AgeingSample, 'load' | 'machines'>): void {
    this.#append(RESULTS.samples, { ...measured, latenciesMs: this.#latenciesMs });
    this.#latenciesMs = {};
  }

  #append(name: string, fields: object): string {
    const line = JSON.stringify({ atS: Math.round(this.elapsedMs / 1000), ...fields });
    fs.appendFileSync(join(this.out, name), `${line}\n`);
    return line;
  }
}

/** Reads what a run has written to `out` so far. */
export function readRecording(out: string): AgeingRecord {
  const read = (name: string): unknown[] => {
    const lines = fs.readFileSync(join(out, name), 'utf8').split('\n').slice(0, -1);
    return lines.map((line) => JSON.parse(line) as unknown);
  };
  return {
    samples: read(RESULTS.samples) as AgeingSample[],
    events: read(RESULTS.events) as AgeingEvent[],
  };
}

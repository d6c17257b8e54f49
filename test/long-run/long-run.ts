import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { inspect } from 'node:util';

import { Randomness, STREAM } from '../../sim/common/random.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { sleep } from '../../src/base/system/waiting.ts';
import { describeExit } from '../../src/cli/processes.ts';
import { judge } from '../../src/cli/verify/verify.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { Clients } from './clients.ts';
import { FAULTS } from './faults/all.ts';
import { Findings } from './findings.ts';
import type { LongRunOptions } from './options.ts';
import { RESULTS } from './results.ts';
import { type Sample, Sampler } from './samples.ts';
import type { Fault, Scene, Traffic } from './scene.ts';
import type { Testbed } from './testbed.ts';
import { eventually } from './waiting.ts';
import { WORKLOADS } from './workloads/all.ts';
import { HISTORY_MS, nodesOf } from './workloads/databases.ts';

/** A fault that has occurred. Times are seconds since the workloads began. */
export interface FaultPeriod {
  readonly name: string;
  readonly nodes: readonly string[];
  readonly text: string;
  readonly fromS: number;
  readonly toS: number;
}

/** Everything that a run has recorded. */
export interface RunRecord {
  readonly options: LongRunOptions;
  readonly nodes: readonly string[];
  readonly findings: Findings;
  readonly faults: readonly FaultPeriod[];
  readonly samples: readonly Sample[];
  readonly seconds: number;
}

/** What a `LongRun` needs. */
export interface LongRunParts {
  readonly options: LongRunOptions;
  readonly directory: string;
  readonly testbed: Testbed;
  readonly print: (line: string) => void;
}

/** From less than an election timeout to more than the application's `--cut-off`. */
const FAULT_MS = [1500, 14_000] as const;
const CALM_MS = [5000, 15_000] as const;
const SAMPLE_MS = 5000;
const VERIFY_MS = 30_000;

/** Starts the workloads, injects faults until the time is up, and makes the last checks. */
export class LongRun {
  readonly #parts: LongRunParts;
  readonly #findings = new Findings((line) => this.#say(line));
  readonly #faults: FaultPeriod[] = [];
  readonly #sampler: Sampler;
  readonly #clients: Clients;
  readonly #end = new AbortController();
  #beganMs = performance.now();
  #faultyNodes: readonly number[] = [];

  constructor(parts: LongRunParts) {
    this.#parts = parts;
    this.#sampler = new Sampler(parts.testbed, path.join(parts.options.out, RESULTS.samples));
    this.#clients = new Clients(this.#findings, {
      onFailure: (line) => this.#note(line),
      onError: (error) => this.abort(inspect(error)),
    });
  }

  /** Resolves with the record, also if the run has failed. */
  async run(): Promise<RunRecord> {
    const { options, testbed } = this.#parts;
    const traffic: Traffic[] = [];
    await this.#attempt(async () => {
      await testbed.start();
      await testbed.client.databases.configure('main', { historyMs: HISTORY_MS });
      for (const [at, start] of WORKLOADS.entries()) traffic.push(await start(this.#scene(at + 1)));
    });
    this.#beganMs = performance.now();
    const sampling = setInterval(() => {
      this.#sampler.take(this.#seconds());
      testbed.saveOutput();
    }, SAMPLE_MS);
    for (const loop of traffic.flatMap(({ loops }) => loops)) this.#clients.start(loop);
    await this.#attempt(() => this.#injectFaults());
    clearInterval(sampling);
    const seconds = this.#seconds();
    await this.#clients.stop();
    await Promise.all(traffic.map(({ finish }) => this.#attempt(finish)));
    await this.#attempt(() => this.#compareCopies());
    this.#judgeExits();
    const nodes = testbed.nodes.map((at) => testbed.id(at));
    const { samples } = this.#sampler;
    return { options, nodes, findings: this.#findings, faults: this.#faults, samples, seconds };
  }

  /** Fails the run, and ends it early. It still repairs its fault and makes its last checks. */
  abort(reason: string): void {
    this.#say(`ERROR: ${reason}`);
    this.#findings.errors.push(reason);
    this.#end.abort();
  }

  async #injectFaults(): Promise<void> {
    const scene = this.#scene(0);
    const { signal } = this.#end;
    for (let round = 0; ; round++) {
      for (const fault of scene.random.shuffle(FAULTS)) {
        await sleep(SYSTEM_CLOCK, scene.random.between(...CALM_MS), signal);
        const isTimeUp = this.#seconds() * 1000 >= this.#parts.options.durationMs;
        if (signal.aborted || (isTimeUp && round > 0)) return;
        this.#clients.calmSinceMs = Infinity;
        await this.#inject(fault, scene);
        await this.#recover();
        this.#clients.calmSinceMs = performance.now();
      }
    }
  }

  async #inject({ name, inject }: Fault, scene: Scene): Promise<void> {
    const fromS = this.#seconds();
    const { text, repair, ...injected } = await inject(scene);
    this.#faultyNodes = injected.nodes;
    const nodes = injected.nodes.map((at) => scene.testbed.id(at));
    const lengthMs = scene.random.between(...FAULT_MS);
    this.#say(`${name} of ${nodes.join(', ')} for ${(lengthMs / 1000).toFixed(1)} s: ${text}`);
    await sleep(SYSTEM_CLOCK, lengthMs, this.#end.signal);
    this.#faults.push({ name, nodes, text, fromS, toS: this.#seconds() });
    this.#faultyNodes = [];
    await repair();
  }

  /** Waits until all nodes have caught up, and every client has succeeded again. */
  async #recover(): Promise<void> {
    const { cluster, nodes } = this.#parts.testbed;
    const repairedMs = performance.now();
    this.#judgeExits();
    // This starts only the nodes that have exited by themselves.
    await cluster.restart(...nodes);
    const stuck = (): readonly string[] => this.#clients.stuckSince(repairedMs);
    const check = this.#findings.check('every client succeeds again after a fault');
    try {
      await eventually('the clients', () => stuck().length === 0 || this.#end.signal.aborted);
      if (this.#end.signal.aborted) return;
    } catch (error) {
      check.judge(false, () => `no success of: ${stuck().join(', ')}`);
      throw error;
    }
    check.judge(true, () => '');
    this.#note(`recovered in ${Math.round(performance.now() - repairedMs)} ms`);
  }

  #judgeExits(): void {
    const exits = this.#parts.testbed.cluster.exits.splice(0);
    const texts = exits.map(
      (exit) => `${exit.id} ${describeExit(exit)}: ${exit.lastLines.join('\n')}`,
    );
    this.#findings
      .check('no node exits without a cause')
      .judge(exits.length === 0, () => texts.join('\n'));
  }

  async #compareCopies(): Promise<void> {
    const { client, cluster } = this.#parts.testbed;
    const check = this.#findings.check('the copies of a database are equal at the end');
    for (const database of await client.databases.list()) {
      const { name } = database;
      await using port = portTo({ nodes: cluster.urls, database: name });
      const verified = await port.administration.verify({ timeoutMs: VERIFY_MS, full: true });
      const { equal, text } = judge(verified);
      const compared = verified.nodes.map(({ id }) => id).toSorted();
      const listed = nodesOf(database).join();
      check.judge(equal && compared.join() === listed, () => `${name} on ${listed}: ${text}`);
    }
  }

  async #attempt(work: () => Promise<void> | void): Promise<void> {
    try {
      await work();
    } catch (error) {
      this.abort(inspect(error));
    }
  }

  /** `key` selects the random numbers. */
  #scene(key: number): Scene {
    const { testbed, directory, options } = this.#parts;
    return {
      testbed,
      directory,
      out: options.out,
      findings: this.#findings,
      random: new Randomness(options.seed).stream(STREAM.plan, key),
      faultyNodes: () => this.#faultyNodes,
      onLatency: (answered) => this.#sampler.addLatency(answered),
    };
  }

  #say(line: string): void {
    this.#parts.print(`${this.#seconds().toFixed(0).padStart(5)} s  ${line}`);
    this.#note(line);
  }

  #note(line: string): void {
    const file = path.join(this.#parts.options.out, RESULTS.events);
    appendFileSync(file, `${new Date().toISOString()} ${this.#seconds().toFixed(1)} ${line}\n`);
  }

  #seconds(): number {
    return (performance.now() - this.#beganMs) / 1000;
  }
}

import { setTimeout as pause } from 'node:timers/promises';

import { Histogram } from '../../src/cli/bench/histogram.ts';
import { readCpuMicroseconds } from '../cpu.ts';
import { makeRequests, type Requests } from '../workloads/requests.ts';
import type { Answer } from './answer.ts';
import { Connection } from './connection.ts';
import type { LoadJob, LoadResult } from './job.ts';

/** If no response arrives for this long, the server is assumed to have lost a request. */
const SILENCE_MS = 10_000;
const OK = 200;
const ERROR_KEY = Buffer.from('"error"');
/** The number of bytes of an unexpected response to quote in the error message. */
const EXCERPT_BYTES = 200;

/**
 * Runs a job: warms up, measures, and waits for the outstanding responses, so that every request
 * sent has either been acknowledged or failed.
 *
 * @throws {Error} on the first unexpected response, or if the server stops responding
 */
export async function runClosedLoop(job: LoadJob): Promise<LoadResult> {
  const loop = new ClosedLoop(job);
  try {
    await loop.connect();
    return await Promise.race([loop.run(), loop.failure]);
  } finally {
    loop.close();
  }
}

/** A client's connection and the time at which its request was due. */
interface Client {
  readonly connection: Connection;
  sentAtMs: number;
}

class ClosedLoop {
  readonly #job: LoadJob;
  readonly #requests: Requests;
  readonly #clients: Client[] = [];
  readonly #failed = Promise.withResolvers<never>();
  readonly #drained = Promise.withResolvers<void>();
  /** The latencies recorded so far. Null during the warm-up and after the measurement has ended. */
  #latencies: Histogram | null = null;
  #draining = false;
  /** The clients that wait for no response. */
  readonly #free: Client[] = [];
  /** In an open loop, the times at which the unsent requests became due. */
  #due: number[] | null = null;
  #pacer: NodeJS.Timeout | null = null;
  #sent = 0;
  #acknowledged = 0;
  #watch: NodeJS.Timeout | null = null;

  constructor(job: LoadJob) {
    this.#job = job;
    this.#requests = makeRequests(job.operation, job.target);
    // Avoid an unhandled rejection if a failure occurs while the promise is not awaited.
    this.#failed.promise.catch(() => undefined);
  }

  /** A promise that rejects with the first error. */
  get failure(): Promise<never> {
    return this.#failed.promise;
  }

  async connect(): Promise<void> {
    for (let n = 0; n < this.#job.clients; n++) {
      const connection = await Connection.open(this.#job.target, {
        onAnswer: (answer) => this.#onAnswer(client, answer),
        onFailure: (error) => this.#failed.reject(error),
      });
      const client: Client = { connection, sentAtMs: 0 };
      this.#clients.push(client);
    }
  }

  async run(): Promise<LoadResult> {
    const job = this.#job;
    this.#watchForSilence();
    this.#free.push(...this.#clients);
    if (job.ratePerSecond === undefined) this.#sendDue();
    else this.#pace(job.ratePerSecond);
    await pause(job.warmUpMs);

    const latencies = new Histogram();
    const cpuBefore = job.pids.map(readCpuMicroseconds);
    const loadBefore = process.cpuUsage();
    const startedMs = performance.now();
    this.#latencies = latencies;
    await pause(job.measureMs);
    this.#latencies = null;
    const elapsedMs = performance.now() - startedMs;
    const load = process.cpuUsage(loadBefore);
    const cpuAfter = job.pids.map(readCpuMicroseconds);

    this.#draining = true;
    this.#sendDue();
    await this.#drained.promise;
    const answers = latencies.count;
    if (answers === 0) throw new Error(`No response arrived within ${job.measureMs} ms`);
    return {
      answers,
      elapsedMs,
      p50Ms: latencies.percentileMs(0.5),
      p99Ms: latencies.percentileMs(0.99),
      p999Ms: latencies.percentileMs(0.999),
      maxMs: latencies.maxMs,
      acknowledged: this.#acknowledged,
      cpuMicroseconds: cpuAfter.map((after, i) => perAnswer(cpuBefore[i], after, answers)),
      loadMicroseconds: (load.user + load.system) / answers,
    };
  }

  close(): void {
    if (this.#watch !== null) clearInterval(this.#watch);
    if (this.#pacer !== null) clearInterval(this.#pacer);
    for (const { connection } of this.#clients) connection.close();
  }

  /** Makes requests due at a fixed rate, in steps of a millisecond. */
  #pace(ratePerSecond: number): void {
    const due: number[] = [];
    this.#due = due;
    const startedMs = performance.now();
    let count = 0;
    this.#pacer = setInterval(() => {
      const nowMs = performance.now();
      for (; count < ((nowMs - startedMs) * ratePerSecond) / 1000; count++) due.push(nowMs);
      this.#sendDue();
    }, 1);
  }

  #sendDue(): void {
    if (this.#draining && this.#free.length === this.#clients.length) this.#drained.resolve();
    while (!this.#draining && this.#due?.length !== 0) {
      const client = this.#free.pop();
      if (client === undefined) return;
      this.#send(client, this.#due?.shift() ?? performance.now());
    }
  }

  #send(client: Client, dueMs: number): void {
    const { all } = this.#requests;
    const request = all[this.#sent++ % all.length];
    if (request === undefined) return;
    client.sentAtMs = dueMs;
    client.connection.send(request);
  }

  #onAnswer(client: Client, answer: Answer): void {
    this.#latencies?.record(performance.now() - client.sentAtMs);
    if (!this.#isGood(answer)) {
      const excerpt = answer.body.toString('latin1', 0, EXCERPT_BYTES);
      this.#failed.reject(new Error(`Unexpected response (HTTP ${answer.status}): ${excerpt}`));
      return;
    }
    this.#acknowledged++;
    this.#free.push(client);
    this.#sendDue();
  }

  #isGood({ status, body }: Answer): boolean {
    return status === OK && !body.includes(ERROR_KEY) && body.includes(this.#requests.expected);
  }

  #watchForSilence(): void {
    let seen = -1;
    this.#watch = setInterval(() => {
      if (this.#acknowledged === seen) {
        this.#failed.reject(new Error(`No response arrived for ${SILENCE_MS / 1000} s`));
      }
      seen = this.#acknowledged;
    }, SILENCE_MS);
  }
}

function perAnswer(
  before: number | null | undefined,
  after: number | null,
  answers: number,
): number | null {
  return before === null || before === undefined || after === null
    ? null
    : (after - before) / answers;
}

import assert from 'node:assert/strict';

import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { sleep as pause } from '../../src/base/system/waiting.ts';
import { checkAtRest } from '../../src/cli/demo/audit.ts';
import { type Audit, Ledger, type Outcome } from '../../src/cli/demo/ledger.ts';
import { Outages } from '../../src/cli/demo/outages.ts';
import { setUp } from '../../src/cli/demo/traffic.ts';
import { runWriter } from '../../src/cli/demo/writer.ts';
import { judge } from '../../src/cli/verify/verify.ts';
import { portTo } from '../../src/sdk/remote/port-to.ts';
import { until } from '../cluster/nodes.ts';
import { repetitions } from '../soak.ts';
import { isAcknowledged, write as sendWrite } from './sql.ts';

const VERIFY_MS = 30_000;

/**
 * The pause after a write has failed on every node. Without it, the writers would take CPU time
 * from nodes that are starting.
 */
const OUTAGE_PAUSE_MS = 100;

/** The pause before each write while the load only has to be present. */
const BACKGROUND_PAUSE_MS = repetitions({ usual: 250, soak: 0 });

/** The load stays at full speed this long after `acknowledges`, so the next fault meets it. */
const FULL_SPEED_MS = 500;

/**
 * A write workload for fault tests, built on `quorlite demo`. Every write has an id and is sent
 * once. At the end, the outcomes reported to the clients are compared with the database.
 * The writers run at full speed during and just after `acknowledges`, and slowly at other times.
 */
export class Load implements AsyncDisposable {
  readonly ledger: Ledger;
  readonly #writers: number;
  readonly #end = new AbortController();
  readonly #running: Promise<unknown>;
  #fullSpeedUntilMs = 0;

  /** Use `Load.start()` instead. */
  constructor(urls: readonly string[], writers: number) {
    this.#writers = writers;
    this.ledger = new Ledger(writers);
    this.#running = Promise.all(
      Array.from({ length: writers }, (_, writer) => this.#run(writer, urls)),
    );
  }

  /** Creates the tables and starts writing through all of `urls`. */
  static async start(urls: readonly string[], writers = 6): Promise<Load> {
    await setUp(urls, new AbortController().signal);
    return new Load(urls, writers);
  }

  /** Waits until another `count` writes have been acknowledged. */
  async acknowledges(count: number): Promise<void> {
    const wanted = this.ledger.count('acknowledged') + count;
    await until(
      `${count} more acknowledged writes`,
      () => {
        this.#fullSpeedUntilMs = performance.now() + FULL_SPEED_MS;
        return this.ledger.count('acknowledged') >= wanted || null;
      },
      30_000,
    );
  }

  /** Stops the writers and waits for their outstanding requests. */
  async stop(): Promise<void> {
    this.#end.abort();
    await this.#running;
  }

  /** Stops the writers and asserts that the data matches the responses they received. */
  async verify(urls: readonly string[]): Promise<Audit> {
    await this.stop();
    const { audit, violations } = await checkAtRest(urls[0] ?? '', this.ledger, this.#writers);
    const { lost, duplicated, unexpected } = audit;
    assert.deepEqual(
      { lost, duplicated, unexpected, violations },
      { lost: 0, duplicated: 0, unexpected: 0, violations: [] },
    );
    assert.ok(audit.acknowledged > 0, 'no write was acknowledged');
    await assertEqualNodes(urls);
    return audit;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  async #run(writer: number, urls: readonly string[]): Promise<void> {
    // Each writer starts on a different node and moves to the next when a write fails.
    let node = writer;
    let failures = 0;
    const write = async (statements: readonly string[]): Promise<Outcome> => {
      if (performance.now() > this.#fullSpeedUntilMs)
        await pause(SYSTEM_CLOCK, BACKGROUND_PAUSE_MS, this.#end.signal);
      const answer = await sendWrite(urls[node % urls.length] ?? '', statements);
      failures = isAcknowledged(answer) ? 0 : failures + 1;
      if (failures === 0) return 'acknowledged';
      node++;
      if (failures % urls.length === 0)
        await pause(SYSTEM_CLOCK, OUTAGE_PAUSE_MS, this.#end.signal);
      return answer.status === 0 || answer.code === 'unknown-outcome' ? 'unknown' : 'refused';
    };
    const { ledger } = this;
    const outages = new Outages();
    await runWriter({
      writer,
      write,
      ledger,
      outages,
      signal: this.#end.signal,
    });
  }
}

/**
 * Asserts that all nodes have the same content at the same log index. Retries if a node does not
 * respond, because a connection can still fail seconds after a network fault has ended.
 */
async function assertEqualNodes(urls: readonly string[]): Promise<void> {
  await using port = portTo({ nodes: urls });
  const verdict = await until('all nodes to answer', async () => {
    const verification = await port.administration.verify({ timeoutMs: VERIFY_MS });
    const answered = verification.nodes.every(({ hash }) => hash !== null);
    return answered ? judge(verification) : null;
  });
  assert.ok(verdict.equal, verdict.text);
}

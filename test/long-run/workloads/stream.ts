/**
 * One client inserts numbered rows, each after the previous one has ended. A consumer follows the
 * changes, and resumes from its position on any node every two seconds.
 */
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import type { Check } from '../findings.ts';
import type { Scene, Traffic } from '../scene.ts';
import { eventually } from '../waiting.ts';
import { createDatabase, isRefusal } from './databases.ts';

const ROWS_KEPT = 500;
const VISIT_MS = 2000;
/** Longer than a fault and the recovery from it, during which the consumer may be stuck. */
const CHANGES_MS = 300_000;

/** Starts the workload. */
export async function stream(scene: Scene): Promise<Traffic> {
  const { client } = scene.testbed;
  await createDatabase(client, 'stream', [
    'CREATE TABLE event (row INTEGER PRIMARY KEY, number INTEGER)',
    `CREATE TRIGGER prune AFTER INSERT ON event
     BEGIN DELETE FROM event WHERE row <= new.row - ${ROWS_KEPT}; END`,
  ]);
  const settings = { changes: true, changesMaxAgeMs: CHANGES_MS, changesMaxBytes: 1024 * 1024 };
  await client.databases.configure('stream', settings);
  const model = new Stream(scene);
  return {
    loops: [
      { name: 'stream write', everyMs: 250, step: () => model.write() },
      { name: 'stream resumption', everyMs: VISIT_MS, step: () => model.follow() },
    ],
    finish: () => model.finish(),
  };
}

class Stream {
  readonly #scene: Scene;
  readonly #sequence: Check;
  readonly #writes: Check;
  readonly #kept: Check;
  /** The outcome of each write, by its number. */
  readonly #outcomes: ('acknowledged' | 'refused' | 'unknown')[] = [];
  /** The numbers in the order in which the consumer got them. */
  readonly #seen: number[] = [];
  #position = '0';
  #row = 0;

  constructor(scene: Scene) {
    const { findings } = scene;
    this.#scene = scene;
    this.#sequence = findings.check('the stream skips and repeats no row');
    this.#writes = findings.check('the stream has each acknowledged write once and in order');
    this.#kept = findings.check('the stream resumes from its position');
  }

  async write(): Promise<void> {
    const database = this.#scene.testbed.client.database('stream');
    const number = this.#outcomes.length;
    try {
      await database.execute`INSERT INTO event (number) VALUES (${number})`;
      this.#outcomes.push('acknowledged');
    } catch (error) {
      this.#outcomes.push(isRefusal(error) ? 'refused' : 'unknown');
      throw error;
    }
  }

  /** Follows the changes on one node for a while. Rejects if none arrives. */
  async follow(): Promise<void> {
    const since = this.#position;
    await this.#visit();
    if (this.#position === since) throw new QuorliteError('timeout', `No change after ${since}`);
  }

  async finish(): Promise<void> {
    const last = this.#outcomes.lastIndexOf('acknowledged');
    await eventually('the last write in the stream', async () => {
      await this.#visit();
      return this.#seen.includes(last);
    });
    const places = Map.groupBy(this.#seen.keys(), (at) => this.#seen[at]);
    let previous = -1;
    for (const [number, outcome] of this.#outcomes.entries()) {
      const found = places.get(number) ?? [];
      const [place = -1] = found;
      const holds = {
        acknowledged: found.length === 1 && place > previous,
        refused: found.length === 0,
        unknown: found.length <= 1,
      }[outcome];
      this.#writes.judge(
        holds,
        () => `write ${number} (${outcome}) came at [${found.join()}], after ${previous}`,
      );
      if (outcome === 'acknowledged') previous = Math.max(previous, place);
    }
  }

  async #visit(): Promise<void> {
    const { testbed, random } = this.#scene;
    const node = random.pick(testbed.nodes);
    const since = this.#position;
    const options = { since, signal: AbortSignal.timeout(VISIT_MS) };
    try {
      for await (const { id, changes } of testbed
        .clientOf(node)
        .database('stream')
        .changes(options)) {
        for (const change of changes) {
          if (change.op === 'insert') this.#onRow(change.after as { row: number; number: number });
        }
        if (id !== null) this.#position = id;
      }
    } catch (error) {
      if (
        error instanceof QuorliteError &&
        error.code === 'not-kept' &&
        error.reason !== 'unreachable'
      )
        this.#kept.judge(false, () => `${testbed.id(node)}, after ${since}: ${error.message}`);
      throw error;
    }
    if (this.#position !== since) this.#kept.judge(true, () => '');
  }

  #onRow({ row, number }: { readonly row: number; readonly number: number }): void {
    this.#sequence.judge(row === this.#row + 1, () => `row ${row} came after row ${this.#row}`);
    this.#row = row;
    this.#seen.push(number);
  }
}

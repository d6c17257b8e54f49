import type { TransactionChanges } from '../../src/sdk/api/changes.ts';
import type { Draw } from '../common/random.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { type Row, rowsOf } from './rows.ts';

/** Follows the changes of a database name, through one node after another. */
export class Consumer {
  /** The ids received since the last gap. */
  ids: number[] = [];
  /** The message of each gap that a node has reported. */
  readonly gaps: string[] = [];
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #draw: Draw;
  readonly #isPlain: boolean;
  #since = '0';

  /** With `isPlain`, it resumes at a log index instead of an id. */
  constructor(cluster: Cluster, name: string, isPlain = false) {
    this.#isPlain = isPlain;
    this.#cluster = cluster;
    this.#name = name;
    this.#draw = cluster.world.drawFor(`consumer ${name}`);
  }

  /** Reads and pauses in turn, while the clients work. */
  async run(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      await this.read(this.#cluster.any(this.#draw), this.#draw.exponential(3000));
      await world.sleep(this.#draw.exponential(6 * world.plan.thinkMs) % 20_000);
    }
  }

  /** Reads at one machine for `forMs`, or until an error. */
  async read(machine: Machine, forMs: number): Promise<void> {
    const [end, since, { lifetime }] = [new AbortController(), this.#since, machine];
    const { world } = this.#cluster;
    if (lifetime === null) return;
    world.events.at(world.now + forMs, lifetime, () => end.abort());
    let stream: AsyncIterator<TransactionChanges> | undefined;
    while (machine.lifetime === lifetime) {
      const answer = await this.#cluster.ask(machine, {
        client: `<${this.#name}`,
        what: `changes after ${this.#since}`,
        run: ({ db }) =>
          (stream ??= db.database(this.#name).changes({ since, signal: end.signal })).next(),
      });
      if (answer.kind === 'refused') this.#onRefused(answer);
      if (answer.kind !== 'done' || answer.value.done === true) return;
      const id = answer.value.value.id ?? this.#since;
      this.#since = this.#isPlain ? id.replace(/@.*/, '') : id;
      for (const row of rowsOf(answer.value.value)) this.#take(row);
    }
  }

  #take({ id, previous }: Row): void {
    const { world } = this.#cluster;
    const last = this.ids.at(-1);
    world.count('changes received');
    if (last !== undefined && previous !== last) {
      const text = `row ${id}, which follows ${previous}, came after row ${last} without a gap`;
      world.violate('stream', `${this.#name}: ${text}`);
    }
    this.ids.push(id);
  }

  #onRefused({ code, message }: { readonly code: string; readonly message: string }): void {
    const isGap = code === 'not-kept' && !message.includes('did not answer');
    if (!isGap && code !== 'unknown-database') return;
    if (this.ids.length > 0) this.gaps.push(message);
    [this.ids, this.#since] = [[], '0'];
  }
}

import type { Draw } from '../../common/random.ts';
import type { Answer } from '../cluster.ts';
import { isPassing } from '../eras/judge.ts';
import type { Setting } from '../eras/setting.ts';
import type { Running } from '../machine.ts';
import { idsIn } from '../rows.ts';
import type { Invariant, World } from '../world.ts';

/** A restore needs three more copies of its database, and none is larger than this. */
const DATABASE_BYTES_MAX = 350_000;

/** The rows of a database at a log index. */
export interface State {
  readonly index: number;
  readonly ids: readonly number[];
}

/** One of the clients that share the disks. */
export class Tenant {
  readonly setting: Setting;
  readonly world: World;
  readonly draw: Draw;
  readonly #client: string;
  /** The databases that it wants to be rid of. */
  readonly #unwanted = new Set<string>();
  #looks = 0;

  constructor(setting: Setting, client: string) {
    this.setting = setting;
    this.world = setting.cluster.world;
    this.draw = this.world.drawFor(client);
    this.#client = client;
  }

  send<T>(what: string, run: (running: Running) => Promise<T>): Promise<Answer<T>> {
    const { cluster } = this.setting;
    return cluster.ask(cluster.any(this.draw), { client: this.#client, what, run });
  }

  /**
   * Sends a request that uses an undo. A reservation keeps the data, but promises no room for the
   * copies that a restore makes. So at rest, a request that lacks room is repeated with just that.
   */
  async sendWithRoom<T>(what: string, run: (running: Running) => Promise<T>): Promise<Answer<T>> {
    const answer = await this.send(what, run);
    if (answer.kind !== 'refused' || answer.code !== 'disk-full' || this.world.isWorking)
      return answer;
    this.world.count('undos that needed more room');
    const enlarge = (bytes: number): void => {
      for (const { disk } of this.setting.cluster.machines)
        disk.capacity &&= { ...disk.capacity, bytes: disk.capacity.bytes + bytes };
    };
    enlarge(3 * DATABASE_BYTES_MAX);
    return this.send(what, run).finally(() => enlarge(-3 * DATABASE_BYTES_MAX));
  }

  /** Whether a fault, or an upload that fills the disk, explains a failure. */
  isExcused(answer: Answer<unknown>, beganMs: number): boolean {
    if (answer.kind === 'refused' && answer.code === 'disk-full') return this.world.isWorking;
    return isPassing(answer) && !this.setting.isCalmSince(beganMs);
  }

  async expectRows(name: string, ids: readonly number[]): Promise<void> {
    const found = await this.send(`read ${name}`, ({ db }) => idsIn(db.database(name)));
    if (found.kind === 'done' && found.value.join() !== ids.join())
      this.world.violate('past', `${name} has [${found.value.join()}] instead of [${ids.join()}]`);
  }

  /** An earlier state must be there. A fork shows it, and leaves the database as it is. */
  async expectPast(name: string, { index: at, ids }: State, invariant: Invariant): Promise<void> {
    const { world } = this;
    const [to, beganMs] = [`look-${this.#client}-${++this.#looks}`, world.now];
    const what = `fork ${name} at ${at}`;
    const fork = ({ db }: Running): Promise<unknown> => db.databases.fork(name, to, { at });
    const made = await (invariant === 'undo'
      ? this.sendWithRoom(what, fork)
      : this.send(what, fork));
    world.count(`${invariant} on a tight disk: ${made.kind}`);
    if (made.kind === 'done') await this.expectRows(to, ids);
    else if (!this.isExcused(made, beganMs))
      world.violate(invariant, `cannot ${what}: ${JSON.stringify(made)}`);
    if (made.kind !== 'refused') await this.discard(to);
  }

  /** Drops and erases a database, and those that are left over. Returns whether it is gone. */
  async discard(name: string): Promise<boolean> {
    for (const one of this.#unwanted.add(name)) {
      const dropped = await this.send(`drop ${one}`, ({ db }) =>
        db.databases.drop(one, { onWarning: () => {} }),
      );
      if (isPassing(dropped)) continue;
      const erased = await this.send(`erase ${one}`, ({ db }) => db.databases.erase(one));
      if (!isPassing(erased)) this.#unwanted.delete(one);
      if (erased.kind === 'refused' && dropped.kind === 'done' && !isPassing(erased))
        this.world.violate('expiry', `cannot erase ${one}: ${erased.message}`);
    }
    return !this.#unwanted.has(name);
  }
}

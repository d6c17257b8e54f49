/** A client that goes back in time, and the check that any recorded state can be forked. */

import type { Databases } from '../../src/sdk/api/databases.ts';
import type { Draw } from '../random.ts';
import type { Answer, Cluster } from './cluster.ts';
import type { Machine, Running } from './machine.ts';
import { appendAndRead, fileWith, idsIn, upload } from './rows.ts';
import type { States } from './states.ts';
import type { Workload } from './workload.ts';

const STEPS = [
  'write',
  'write',
  'write',
  'write',
  'restore',
  'restore',
  'load',
  'rename',
  'drop',
] as const;

/** After these faults, no node may have an entry any more. */
const LOSSES = /^(full-disk|disk-error|bad-journal|bad-page|remove)$/;

/** Writes, restores, loads, renames and drops one database, and knows its rows at each index. */
export class Past implements Workload {
  readonly #cluster: Cluster;
  readonly #states: States;
  readonly #draw: Draw;
  readonly #known = new Map<number, readonly number[]>();
  /** Writes without an answer. Such a write may still take effect after a restore. */
  readonly #doubtful = new Set<number>();
  #name = 'past0';
  #newestId = 0;

  constructor(cluster: Cluster, states: States) {
    [this.#cluster, this.#states, this.#draw] = [cluster, states, cluster.world.drawFor('past')];
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      const answer = await this[this.#draw.pick(STEPS)]();
      if (answer.kind === 'refused' && answer.code === 'unknown-database') await this.#renew();
      await world.sleep(this.#draw.exponential(world.plan.thinkMs) % 8000);
    }
  }

  async check(): Promise<void> {
    const { world, members } = this.#cluster;
    const faults = [...world.plan.faults, ...world.plan.ambushes];
    const mayLose = faults.some(({ kind }) => LOSSES.test(kind));
    const known = () => (members[0] as Machine).running?.node.databases.known() ?? [];
    for (const [number, { name, id }] of this.#draw.shuffle(known()).slice(0, 2).entries()) {
      const states = this.#states.of(id);
      if (states.length === 0) continue;
      const [{ index: at, sum }, to] = [this.#draw.pick(states), `past-fork${number}`];
      const answer = await this.#ask(`fork ${name} at ${at}`, (all) => all.fork(name, to, { at }));
      world.count(`past fork ${answer.kind}`);
      if (answer.kind !== 'done' && !mayLose)
        world.violate('past', `cannot fork ${name} at ${at}: ${JSON.stringify(answer)}`);
      if (answer.kind !== 'done') continue;
      await world.eventually(10_000, () =>
        known().some((one) => one.name === to) ? null : 'unknown',
      );
      const [first] = this.#states.of(known().find((one) => one.name === to)?.id ?? 0);
      if (first?.sum !== sum) world.violate('past', `the fork of ${name} at ${at} has other pages`);
    }
  }

  async write(): Promise<Answer<unknown>> {
    const [id, name] = [++this.#newestId, this.#name];
    const answer = await this.#send(`write ${id}`, ({ db }) =>
      appendAndRead(db.database(name), id),
    );
    if (answer.kind === 'unknown') this.#doubtful.add(id);
    if (answer.kind === 'done') this.#known.set(answer.value.index, answer.value.ids);
    return answer;
  }

  async restore(): Promise<Answer<unknown>> {
    if (this.#known.size === 0) return this.write();
    const [[at, ids], name] = [this.#draw.pick([...this.#known]), this.#name];
    const before = await this.#read();
    const answer = await this.#ask(`restore to ${at}`, (all) => all.restore(name, { at }));
    this.#cluster.world.count(`restore ${answer.kind}`);
    if (answer.kind === 'unknown') await this.#renew();
    if (answer.kind !== 'done') return answer;
    await this.#expect(ids, `a restore to ${at}`);
    if (answer.value.undo !== null && before !== null) this.#known.set(answer.value.undo, before);
    return answer;
  }

  async load(): Promise<Answer<unknown>> {
    if ((await this.#read()) === null) return this.write();
    const answer = await this.#ask('load', (all) => all.load(this.#name, upload(fileWith(-1))));
    if (answer.kind === 'unknown') await this.#renew();
    return answer;
  }

  async rename(): Promise<Answer<unknown>> {
    const [name, to] = [this.#name, `past${++this.#newestId}`];
    const answer = await this.#ask(`rename to ${to}`, (all) => all.rename(name, to));
    if (answer.kind === 'done') this.#name = to;
    if (answer.kind === 'unknown') await this.#renew();
    return answer;
  }

  /** Drops the database and brings it back, with new log indexes. */
  async drop(): Promise<Answer<unknown>> {
    const [name, before] = [this.#name, await this.#read()];
    const dropped = await this.#ask('drop', (all) => all.drop(name));
    if (dropped.kind === 'refused') return dropped;
    this.#known.clear();
    const back =
      dropped.kind === 'done' ? await this.#ask('undrop', (all) => all.restore(name)) : dropped;
    this.#cluster.world.count(`undrop ${back.kind}`);
    if (back.kind === 'done' && before !== null) await this.#expect(before, 'a drop and a restore');
    if (back.kind === 'unknown') await this.#renew();
    return back;
  }

  /** An operation without an answer may still end, so the client goes on with a new database. */
  async #renew(): Promise<void> {
    this.#known.clear();
    this.#name = `past${++this.#newestId}`;
    await this.#ask('create', (all) => all.create(this.#name));
  }

  async #expect(ids: readonly number[], cause: string): Promise<void> {
    const found = await this.#read();
    const sure = (all: readonly number[]): string =>
      all.filter((id) => !this.#doubtful.has(id)).join();
    if (found !== null && sure(found) !== sure(ids))
      this.#cluster.world.violate('past', `${cause} gave ${found.join()} instead of ${ids.join()}`);
  }

  async #read(): Promise<readonly number[] | null> {
    const answer = await this.#send('read', ({ db }) => idsIn(db.database(this.#name)));
    return answer.kind === 'done' ? answer.value : null;
  }

  #ask<T>(what: string, run: (databases: Databases) => Promise<T>): Promise<Answer<T>> {
    return this.#send(what, ({ db }) => run(db.databases));
  }

  #send<T>(what: string, run: (running: Running) => Promise<T>): Promise<Answer<T>> {
    const request = { client: 'past', what: `${this.#name}: ${what}`, run };
    return this.#cluster.ask(this.#cluster.any(this.#draw), request);
  }
}

/** A client that goes back in time, and the check that any recorded state can be forked. */

import { holdersIn } from '../../src/cluster/history/holders.ts';
import type { Databases } from '../../src/sdk/api/databases.ts';
import type { Draw } from '../common/random.ts';
import type { Answer, Cluster } from './cluster.ts';
import { mayHaveLost } from './histories.ts';
import type { Machine, Running } from './machine.ts';
import { appendAndRead, fileWith, idsIn, TO_WORKER, upload } from './rows.ts';
import type { Seen, States } from './states.ts';
import type { Workload } from './workload.ts';

const STEPS = [
  'write',
  'write',
  'write',
  'write',
  'resize',
  'resize',
  'restore',
  'restore',
  'load',
  'rename',
  'drop',
] as const;

const GROW = [
  'CREATE TABLE IF NOT EXISTS bulk (b)',
  TO_WORKER,
  'INSERT INTO bulk VALUES (randomblob(14000))',
];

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

  /** Lists and forks the databases that were replaced most often, by their names. */
  async check(): Promise<void> {
    const { running } = this.#cluster.members[0] as Machine;
    if (running === null) return;
    const { agent } = this.#states.partsOf(running);
    const all = Map.groupBy(holdersIn(agent.catalog), ({ lineage }) => lineage);
    const lineages = [...all.values()].filter((groups) => groups.at(-1)?.endedMs === null);
    const longest = this.#draw.shuffle(lineages).sort((a, b) => b.length - a.length);
    for (const lineage of [...longest.slice(0, 2), this.#draw.pick(lineages)]) {
      const name = lineage.at(-1)?.name ?? '';
      const states = lineage.map(({ id }) => this.#states.of(id));
      const mayLack = mayHaveLost(
        this.#cluster,
        this.#states,
        lineage.map(({ id }) => id),
      );
      await this.#checkList(name, states, mayLack);
      if (states.flat().length === 0) continue;
      const [{ index: at, sum }, to] = [this.#draw.pick(states.flat()), `past${++this.#newestId}`];
      const what = `fork ${name} at ${at}`;
      const made = await this.#demand(what, mayLack, ({ node }) =>
        node.databases.fork(name, to, { at: `${at}` }),
      );
      if (made !== null && this.#states.of(made.id)[0]?.sum !== sum)
        this.#cluster.world.violate('past', `the ${what} has other pages`);
    }
  }

  async #checkList(name: string, groups: readonly Seen[][], mayLack: boolean): Promise<void> {
    const commits = await this.#demand(`list ${name}`, mayLack, ({ db }) =>
      db.databases.history(name, { limit: 10_000 }),
    );
    if (commits === null || mayLack) return;
    const listed = new Set(commits.map(({ index }) => index));
    const changes = groups.flatMap((all) =>
      all.filter(({ sum }, at) => at > 0 && sum !== all[at - 1]?.sum),
    );
    const missing = changes.find(({ index }) => !listed.has(index));
    if (missing !== undefined)
      this.#cluster.world.violate('past', `the history of ${name} lacks commit ${missing.index}`);
  }

  /** Sends a request that may only fail if the nodes have lost history. */
  async #demand<T>(
    what: string,
    mayLack: boolean,
    run: (running: Running) => Promise<T>,
  ): Promise<T | null> {
    const { world, members } = this.#cluster;
    // The newest member is the likeliest to lack history.
    const answer = await this.#cluster.ask(members.at(-1) as Machine, {
      client: 'past',
      what,
      run,
    });
    world.count(`past ${what.slice(0, 4)} ${answer.kind}`);
    if (answer.kind === 'done') return answer.value;
    if (!mayLack) world.violate('past', `cannot ${what}: ${JSON.stringify(answer)}`);
    return null;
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

  /** Grows the database by a transaction of several entries, or makes its file shorter. */
  resize(): Promise<Answer<unknown>> {
    const [name, grows] = [this.#name, this.#draw.percent(70)];
    return this.#send('resize', async ({ db }) => {
      const own = db.database(name);
      if (grows) await own.batch(GROW);
      else for (const sql of ['DROP TABLE IF EXISTS bulk', 'VACUUM']) await own.execute(sql);
    });
  }

  async restore(): Promise<Answer<unknown>> {
    if (this.#known.size === 0) return this.write();
    const [[at, ids], name] = [this.#draw.pick([...this.#known]), this.#name];
    const [before, force] = [
      await this.#read(),
      this.#cluster.world.plan.historyBytesMax !== undefined,
    ];
    const answer = await this.#ask(`restore to ${at}`, (all) => all.restore(name, { at, force }));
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

  /** Drops the database and brings it back. */
  async drop(): Promise<Answer<unknown>> {
    const [name, before] = [this.#name, await this.#read()];
    const dropped = await this.#ask('drop', (all) => all.drop(name));
    if (dropped.kind === 'refused') return dropped;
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

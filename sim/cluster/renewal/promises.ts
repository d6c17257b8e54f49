/**
 * The manual's promise: within its window, the past of a database is there, whichever nodes have
 * come and gone. No fault of this story excuses a loss.
 */

import { must } from '../../../src/base/pure/assert.ts';
import type { Quorlite } from '../../../src/sdk/api/quorlite.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import { TIGHT_HISTORY_BYTES } from '../draw-plan.ts';
import { DATA, type Running } from '../machine.ts';
import { appendAndRead, idsIn, rowsOf } from '../rows.ts';
import type { State } from '../space/tenant.ts';
import type { Invariant } from '../world.ts';

/** The databases that get writes throughout, and those that are dropped, with their `copies`. */
const WRITTEN = { team: 3, everywhere: 0 } as const;
const DROPPED = { 'dropped-team': 3, 'dropped-everywhere': 0, erased: 3 } as const;

/** The databases that the operator may move. */
export const MOVABLE: readonly string[] = ['team', 'large', 'restored'];

/** A client that makes a past, and asks for it only at the end. */
export class PromisedPast {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  /** The acknowledged states of each database, oldest first. */
  readonly #states = new Map<string, State[]>();
  /** The first index at which a write can have committed, by name and answered index. */
  readonly #sentAt = new Map<string, number>();
  #erasedGroup = 0;
  #serial = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor('promised past');
  }

  /** Creates the databases. Call it before the faults begin. */
  async begin(): Promise<void> {
    for (const [name, copies] of Object.entries({ ...WRITTEN, ...DROPPED, large: 3, restored: 3 }))
      await this.#demand('available', `create ${name}`, async (db) => {
        await db.databases.create(name, { copies, changes: name in WRITTEN });
        this.#states.set(name, [await appendAndRead(db.database(name), ++this.#serial)]);
      });
    await this.#demand('available', 'grow, restore and drop', async (db) => {
      // The database exceeds the limit of the history, but its history does not.
      const grow = `CREATE TABLE bulk AS SELECT zeroblob(${TIGHT_HISTORY_BYTES})`;
      await db.database('large').execute(grow);
      const { ids } = await appendAndRead(db.database('restored'), ++this.#serial);
      const { undo } = await db.databases.restore('restored', {
        at: this.#first('restored').index,
      });
      this.#statesOf('restored').push({ index: must(undo, () => 'No undo'), ids });
      const erased = (await db.databases.list()).find(({ name }) => name === 'erased');
      this.#erasedGroup = must(erased, () => 'Not listed').id;
      for (const name of Object.keys(DROPPED)) await db.databases.drop(name);
    });
  }

  /** Tries one write to each database. Its file also grows or shrinks. */
  async write(): Promise<void> {
    const cluster = this.#cluster;
    for (const name of Object.keys(WRITTEN)) {
      const id = ++this.#serial;
      const resize = this.#draw.pick([
        `CREATE TABLE t${id} (a)`,
        `DROP TABLE IF EXISTS t${id - 2}`,
      ]);
      const run = async ({ db }: Running): Promise<State> => {
        let before = await db.database(name).execute(resize);
        if (resize.startsWith('DROP')) before = await db.database(name).execute('VACUUM');
        const state = await appendAndRead(db.database(name), id);
        this.#sentAt.set(`${name} ${state.index}`, before.index + 1);
        return state;
      };
      const running = cluster.members.filter((machine) => machine.running !== null);
      if (running.length === 0) return;
      const request = { client: name, what: `write ${id}`, run };
      const answer = await cluster.ask(this.#draw.pick(running), request);
      if (answer.kind === 'done') this.#statesOf(name).push(answer.value);
    }
  }

  async check(): Promise<void> {
    const { world, members } = this.#cluster;
    await this.#demand('expiry', 'erase', (db) => db.databases.erase('erased'));
    for (const name of Object.keys(WRITTEN)) {
      await this.#checkStream(name);
      await this.#checkCommits(name);
      await this.#checkState(name, this.#draw.pick(this.#statesOf(name)));
    }
    for (const name of [...Object.keys(WRITTEN), 'large'])
      await this.#checkState(name, this.#first(name));
    for (const state of this.#statesOf('restored')) await this.#checkState('restored', state);
    for (const name of Object.keys(DROPPED)) if (name !== 'erased') await this.#checkDropped(name);
    const own = new RegExp(`^${DATA}/history/${this.#erasedGroup}[-.]`);
    const left = (): string | null =>
      members.flatMap(({ disk }) => disk.files()).find((path) => own.test(path)) ?? null;
    world.violate('expiry', await world.eventually(10_000, left));
    world.count('pasts judged after a renewal');
  }

  /** A consumer has kept its first position. */
  #checkStream(name: string): Promise<void> {
    return this.#demand('stream', `resume the stream of ${name}`, async (db) => {
      const first = this.#first(name);
      const { ids } = await appendAndRead(db.database(name), ++this.#serial);
      const found = [...first.ids];
      for await (const event of db.database(name).changes({ since: String(first.index) })) {
        found.push(...rowsOf(event).map(({ id }) => id));
        if (found.at(-1) === ids.at(-1)) break;
      }
      this.#compare(`the stream of ${name}`, found, ids);
    });
  }

  #checkCommits(name: string): Promise<void> {
    return this.#demand('past', `list the commits of ${name}`, async (db) => {
      const commits = await db.databases.history(name, { limit: 1000 });
      const owed = this.#statesOf(name).map(({ index }) => index);
      // The answer to a retry has a later index than its commit.
      const isListed = (last: number): boolean => {
        const first = this.#sentAt.get(`${name} ${last}`) ?? last;
        return commits.some(({ index }) => first <= index && index <= last);
      };
      const found = owed.filter(isListed);
      this.#compare(`the history of ${name}`, found, owed);
    });
  }

  #checkState(name: string, { index, ids }: State): Promise<void> {
    return this.#demand('past', `fork ${name} at ${index}`, async (db) => {
      const fork = `fork${++this.#serial}`;
      await db.databases.fork(name, fork, { at: index });
      this.#compare(`${name} at ${index}`, await idsIn(db.database(fork)), ids);
    });
  }

  #checkDropped(name: string): Promise<void> {
    return this.#demand('undo', `bring back ${name}`, async (db) => {
      const listed = (await db.databases.dropped()).find((one) => one.name === name);
      if (listed === undefined || listed.mayEndEarly === true)
        this.#cluster.world.violate('undo', `no node has reserved ${name}`);
      await db.databases.restore(name);
      this.#compare(name, await idsIn(db.database(name)), this.#first(name).ids);
    });
  }

  #compare(what: string, found: readonly number[], owed: readonly number[]): void {
    if (found.join() === owed.join()) return;
    this.#cluster.world.violate('past', `${what} has [${found.join()}], not [${owed.join()}]`);
  }

  #statesOf(name: string): State[] {
    return must(this.#states.get(name), () => `${name} was not created`);
  }

  #first(name: string): State {
    return must(this.#statesOf(name)[0], () => `${name} has no state`);
  }

  /** Sends a request in calm, when it must succeed at once. */
  async #demand(
    invariant: Invariant,
    what: string,
    run: (db: Quorlite) => Promise<void>,
  ): Promise<void> {
    const cluster = this.#cluster;
    const request = { client: 'promised', what, run: ({ db }: Running) => run(db) };
    const answer = await cluster.ask(cluster.any(this.#draw), request);
    if (answer.kind !== 'done')
      cluster.world.violate(invariant, `cannot ${what}: ${JSON.stringify(answer)}`);
  }
}

import type { Supervision } from '../../../src/application/supervisor/supervisor.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { Notice } from '../../../src/volume/core/protocol.ts';
import type { VolumeStore } from '../../../src/volume/store/store.ts';
import type { Draw } from '../../common/random.ts';
import { isUnder } from '../../volume/folder.ts';
import { VolumeModel } from '../../volume/model.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, type SqliteHabits, TABLE } from '../../volume/sqlite-program.ts';
import { DAMAGED, ROWS, rowsIn } from '../../volume/view.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine, Running } from '../machine.ts';
import type { Workload } from '../workload.ts';
import { firstFolder, VOLUME } from './folders.ts';
import { VolumeInstance } from './instance.ts';
import { runJob } from './job.ts';
import { ProxyClients } from './proxy-clients.ts';
import { VolumeOperator } from './restores.ts';
import { SERVER_FILES } from './server.ts';
import { WRITERS_FILES } from './writers.ts';

const CLIENT = 'outsider';

/** How long after the faults an instance must run again. One of its requests may first time out. */
const SOON_MS = 90_000;

const STARVED_MS = 35_000;

/** The file of each database, by the rule for names. */
const FILES: Readonly<Record<string, string>> = {
  a: 'a.db',
  b: 'b.db',
  'data-sql-a': 'sql/a.db',
  job: 'job.db',
  last: 'last.db',
  ...SERVER_FILES,
  ...WRITERS_FILES,
};

/** An application under `quorlite run --volume` on every machine, and a client beside it. */
export class VolumeApplication implements Workload {
  readonly operator: VolumeOperator | null;
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  readonly #model = new VolumeModel(firstFolder());
  readonly #habits: SqliteHabits;
  readonly #instances: VolumeInstance[] = [];
  readonly #visitors: ProxyClients | null;
  readonly #supervising = new Set<AssembledNode>();
  /** Called before a call whose change would fail if it were committed twice. */
  #onNewName: () => void = () => {};
  #isOver = false;

  constructor(cluster: Cluster, habits: SqliteHabits) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor(CLIENT);
    this.#habits = habits;
    this.operator = cluster.world.plan.restores ? new VolumeOperator(cluster) : null;
    this.#visitors = cluster.world.plan.proxy
      ? new ProxyClients(cluster, this.#model, this.#instances)
      : null;
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    void this.#superviseAll();
    this.#visitors?.start();
    const operating = this.operator?.run();
    const starving = world.plan.starvesVolume ? this.#starve() : null;
    while (world.isWorking) {
      await world.sleep(this.#draw.below(3000));
      if (this.#instances.length > 0) await this.#interfere();
    }
    await starving;
    await operating;
    await this.idleCopy();
  }

  /** A new tenure finds all, can commit, and SQL from outside reads what its files have. */
  async check(): Promise<void> {
    const { world } = this.#cluster;
    (await this.idleCopy())?.stop(0);
    await world.sleep(100);
    const instance = await this.idleCopy();
    if (instance !== null) await this.#useOnceMore(instance);
    await this.#visitors?.check();
    await this.operator?.check(() => this.#runLastJob());
    this.end();
  }

  /** No node that starts from now on runs the application. */
  end(): void {
    for (const one of this.#instances) one.dispose();
    this.#isOver = true;
  }

  async #superviseAll(): Promise<void> {
    for (const cluster = this.#cluster; !this.#isOver; await cluster.world.sleep(100))
      for (const machine of cluster.members.filter(({ role }) => role !== 'witness')) {
        const node = machine.running?.node;
        if (node !== undefined && !this.#supervising.has(node)) void this.#supervise(machine, node);
      }
  }

  async #supervise(machine: Machine, node: AssembledNode): Promise<void> {
    this.#supervising.add(node);
    const outcome = await machine.ask(async () =>
      node.application.supervise(
        await this.#supervisionOf(machine, node),
        new AbortController().signal,
      ),
    );
    if (outcome.kind === 'error') this.#cluster.world.violate('volume', messageOf(outcome.error));
  }

  async #supervisionOf(machine: Machine, node: AssembledNode): Promise<Supervision> {
    const { world } = this.#cluster;
    const { volumes } = await node.application.share();
    let stores: readonly VolumeStore[] = [];
    const onNotice = (_folder: unknown, { path, subject }: Notice): void =>
      world.violate(
        'volume',
        subject === 'kept as bytes' || subject === 'unsynced' ? null : `${path}: ${subject}`,
      );
    return {
      runsEverywhere: false,
      cutOffMs: 10_000,
      stopMs: 500,
      restarts: Infinity,
      check: () => volumes.check(),
      begin: async (tenure, signal) => {
        stores = await volumes.open({ tenure, signal, onNotice });
      },
      start: ({ number: tenure }) => {
        const store = must(stores[0], () => 'The volume is not open');
        const shared = {
          model: this.operator?.model.modelOf(store.metadata.id) ?? this.#model,
          onNewName: () => this.#onNewName(),
          habits: this.#habits,
          draw: world.drawFor(`copy ${tenure}`),
        };
        const instance = new VolumeInstance({ ...shared, world, machine, node, store, tenure });
        world.note(machine.id, `starts copy ${tenure}`);
        this.#instances.push(instance);
        return Promise.resolve(instance);
      },
    };
  }

  /** Moves a database's leadership away from the application, or tries to write beside it. */
  async #interfere(): Promise<void> {
    const cluster = this.#cluster;
    const name = this.#draw.pick(['a', metadataDatabaseOf(VOLUME)]);
    const writes = this.#draw.percent(50);
    const run = async ({ db, node }: Running): Promise<unknown> =>
      writes
        ? await db.database(name).execute(`DELETE FROM ${name === 'a' ? 't' : 'entry'}`)
        : await (await node.databases.find(name)).transferLeadership(null, 1000);
    const what = `${writes ? 'write to' : 'transfer'} ${name}`;
    const { kind } = await cluster.ask(cluster.any(this.#draw), { client: CLIENT, what, run });
    if (writes && kind === 'done')
      cluster.world.violate('volume', `SQL from outside wrote to ${name}`);
  }

  /** Lets no database commit for so long that a request times out, while the tenure goes on. */
  async #starve(): Promise<void> {
    const { world, machines } = this.#cluster;
    const start = Promise.withResolvers<void>();
    world.clock.after(world.plan.workMs / 4, () => (this.#onNewName = start.resolve));
    await Promise.race([start.promise, world.sleep(world.plan.workMs)]);
    for (const { id } of machines) world.starved.add(id);
    await world.sleep(STARVED_MS);
    world.starved.clear();
  }

  /** Waits until one instance runs, and its programs have stopped. */
  async idleCopy(): Promise<VolumeInstance | null> {
    const { world } = this.#cluster;
    const running = (): VolumeInstance[] => this.#instances.filter(({ isRunning }) => isRunning);
    const complaint = await world.eventually(SOON_MS, () => {
      const [first, ...others] = running();
      if (first === undefined || others.length > 0) return `${running().length} copies run`;
      return first.idle === null ? `a call of copy ${first.parts.tenure} does not return` : null;
    });
    world.violate('volume', complaint);
    return complaint === null ? (running()[0] as VolumeInstance) : null;
  }

  async #runLastJob(): Promise<void> {
    const cluster = this.#cluster;
    const instance = await this.idleCopy();
    if (instance === null) return;
    const programs = must(instance.idle, () => 'The copy is busy');
    const run = (): Promise<void> => programs.perform(runJob).then(() => instance.drain());
    const { kind } = await cluster.ask(instance.parts.machine, {
      client: CLIENT,
      what: 'job',
      run,
    });
    if (kind !== 'done') cluster.world.violate('volume', `the last job is ${kind}`);
  }

  async #useOnceMore(instance: VolumeInstance): Promise<void> {
    const { machine } = instance.parts;
    const cluster = this.#cluster;
    const { world } = cluster;
    const programs = must(instance.idle, () => 'The copy is busy');
    const run = (): Promise<void> => programs.perform(makeLastFile).then(() => instance.drain());
    const { kind } = await cluster.ask(machine, { client: CLIENT, what: 'make last.db', run });
    if (kind !== 'done') return world.violate('volume', `the last commit is ${kind}`);
    const { folder } = programs;
    const compare = async ({ db }: Running): Promise<void> => {
      const own = (await db.databases.list()).filter(({ settings }) =>
        settings.volume?.includes('/'),
      );
      if (!own.some(({ name }) => name === 'last'))
        world.violate('volume', 'last.db is no database');
      for (const { name } of own) {
        const path = FILES[name] ?? name;
        if (!folder.names.has(path)) world.violate('volume', `the database ${name} has no file`);
        // With a stored journal, SQLite has yet to decide a joint commit.
        const expected = rowsIn(
          { ...folder, names: new Map([...folder.names].filter(([one]) => isUnder(path, one))) },
          path,
        );
        if (expected === DAMAGED || expected === 'no table') continue;
        const [found] = await db
          .database(name)
          .query<{ rows: string }>(ROWS, [], { level: 'linearizable' });
        world.count('volume read from outside');
        if (found?.rows !== expected)
          world.violate('volume', `${name} has ${found?.rows}, and its file ${expected}`);
      }
    };
    const request = { client: CLIENT, what: 'compare the databases', run: compare };
    world.violate('volume', await cluster.insist(cluster.any(this.#draw), request));
  }
}

function makeLastFile(recording: Recording): void {
  recording.withSqlite((open) => {
    const connection = open('last.db');
    connection.exec(`PRAGMA page_size = 4096; ${TABLE}; ${insertOf({ rows: 3, bytes: 100 })}`);
    connection.close();
  });
}

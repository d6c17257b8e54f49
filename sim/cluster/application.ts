import type { Supervision } from '../../src/application/supervisor/supervisor.ts';
import { messageOf, QuorliteError } from '../../src/base/pure/errors.ts';
import type { AssembledNode } from '../../src/node/assemble.ts';
import type { Draw } from '../common/random.ts';
import { MOVED_IN } from './application-image.ts';
import { APPLICATION_DATABASES, SimulatedInstance } from './application-instance.ts';
import { ApplicationModel } from './application-model.ts';
import { ApplicationPaths } from './application-paths.ts';
import type { Cluster } from './cluster.ts';
import { Operator } from './lifecycle/operator.ts';
import type { Machine, Running } from './machine.ts';
import type { Workload } from './workload.ts';

const CLIENT = 'outsider';

/** How long after the faults one instance must be active. A crashed one may pause for this long. */
const SOON_MS = 15_000;

/** An application under `quorlite run` on every machine, and a client that writes beside it. */
export class Application implements Workload {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  readonly #model = new ApplicationModel();
  readonly #paths = new ApplicationPaths();
  readonly #instances: SimulatedInstance[] = [];
  /** The processes that supervise, each with what asks it to hand over. */
  readonly #supervising = new Map<AssembledNode, AbortController>();
  readonly #runsEverywhere: boolean;
  readonly #operator: Operator | null;
  #isOver = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor(CLIENT);
    this.#runsEverywhere = cluster.world.plan.application === 'all';
    this.#operator = cluster.world.plan.hasOperator ? new Operator(cluster, this.#model) : null;
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    void this.#superviseAll();
    const changing = this.#changeFiles();
    const operating = this.#operator?.run();
    while (world.isWorking) {
      await world.sleep(this.#draw.exponential(world.plan.thinkMs) % 5000);
      await this.#writeBeside();
      if (!this.#draw.percent(5) || !world.isWorking) continue;
      const instance = this.#instances.findLast(({ isRunning }) => isRunning);
      if (instance !== undefined) this.#handOver(instance.parts);
    }
    await operating;
    world.violate('application', await world.eventually(SOON_MS, () => this.#wrongCopies()));
    await changing;
  }

  async check(): Promise<void> {
    const { world } = this.#cluster;
    world.violate('application', await world.eventually(SOON_MS, () => this.#wrongCopies()));
    await this.#operator?.check();
    for (const database of APPLICATION_DATABASES) {
      world.violate('application', await world.eventually(SOON_MS, () => this.#use(database)));
      await this.#judge(database);
    }
    world.violate('application', await world.eventually(SOON_MS, () => this.#judgePaths()));
    this.#isOver = true;
  }

  get #hosts(): readonly Machine[] {
    return this.#cluster.members.filter(({ role }) => role !== 'witness');
  }

  async #superviseAll(): Promise<void> {
    for (const { world } = this.#cluster; !this.#isOver; await world.sleep(100))
      for (const machine of this.#hosts) {
        const node = machine.running?.node;
        if (node !== undefined && !this.#supervising.has(node)) void this.#supervise(machine, node);
      }
  }

  async #supervise(machine: Machine, node: AssembledNode): Promise<void> {
    const { world } = this.#cluster;
    const stopping = new AbortController();
    const draw = world.drawFor(`copies ${machine.id} ${this.#supervising.size}`);
    this.#supervising.set(node, stopping);
    const supervision: Supervision = {
      runsEverywhere: this.#runsEverywhere,
      cutOffMs: 10_000,
      stopMs: 500,
      restarts: Infinity,
      start: (tenure) => {
        world.note(machine.id, `starts copy ${tenure.number}`);
        world.count('application started');
        const instance = new SimulatedInstance(
          { world, machine, node, draw, model: this.#model },
          tenure,
        );
        this.#instances.push(instance);
        return Promise.resolve(instance);
      },
    };
    const operated = this.#operator?.hostOf(machine).supervise(node, supervision) ?? supervision;
    const outcome = await machine.ask(() => node.application.supervise(operated, stopping.signal));
    const failure = outcome.kind === 'error' ? messageOf(outcome.error) : null;
    // A single node that lacks its command gives up at once, and its service manager tries again.
    const isRepeated = failure === 'not installed' && this.#cluster.members.length === 1;
    if (!isRepeated) world.violate('application', failure);
    if (stopping.signal.aborted || isRepeated) this.#supervising.delete(node);
  }

  #handOver({ machine, node }: SimulatedInstance['parts']): void {
    void machine.ask(() => Promise.resolve(this.#supervising.get(node)?.abort()));
  }

  async #changeFiles(): Promise<void> {
    const { world } = this.#cluster;
    const draw = world.drawFor('paths');
    while (world.isWorking) {
      await world.sleep(draw.exponential(world.plan.workMs / 4) % 10_000);
      const instance = this.#instances.findLast(({ isRunning }) => isRunning);
      if (instance === undefined || !world.isWorking) continue;
      const { machine } = instance.parts;
      const outcome = await machine.ask((running) =>
        this.#paths.work(machine, running, instance.tenure),
      );
      if (outcome.kind === 'error' && !(outcome.error instanceof QuorliteError))
        world.violate('application', messageOf(outcome.error));
    }
  }

  async #judgePaths(): Promise<string | null> {
    const machine = this.#draw.pick(this.#hosts);
    const outcome = await machine.ask((running) =>
      this.#paths.judge(this.#cluster.machines, running),
    );
    return outcome.kind === 'done' ? outcome.value : `the check of the paths is ${outcome.kind}`;
  }

  async #writeBeside(): Promise<void> {
    const database = this.#draw.pick(APPLICATION_DATABASES);
    const row = this.#model.begin(database, 0);
    const { kind } = await this.#cluster.ask(this.#cluster.any(this.#draw), {
      client: CLIENT,
      what: `insert row ${row} into ${database}`,
      run: ({ db }) => db.database(database).execute(`INSERT INTO writes VALUES (${row}, '')`),
    });
    this.#model.end(row, kind);
  }

  /** One instance must run, or one on each machine, and only their nodes may be active. */
  #wrongCopies(): string | null {
    const hosts = this.#hosts;
    const running = this.#instances
      .filter(({ isRunning }) => isRunning)
      .map(({ parts }) => parts.machine);
    const active = hosts.filter((one) => one.running?.node.application.isActive === true);
    const wanted = this.#runsEverywhere ? hosts.length : 1;
    const isRight = running.length === wanted && active.length === wanted;
    if (isRight && running.every((machine) => active.includes(machine))) return null;
    const [instances, nodes] = [running, active].map((some) => some.map(({ id }) => id).join());
    return `copies run on [${instances}], and [${nodes}] are active`;
  }

  /** The active instance must be able to commit, and its node must lead. */
  async #use(database: string): Promise<string | null> {
    const instance = this.#instances.findLast(({ isRunning }) => isRunning);
    if (instance === undefined) return 'no copy runs';
    const { machine } = instance.parts;
    const outcome = await machine.ask(async ({ node }) => {
      const failure = await instance.append(database);
      if (failure !== null || this.#runsEverywhere || machine.role !== 'voter') return failure;
      const leader = (await node.databases.find(database)).leader()?.id;
      return leader === machine.id ? null : `${leader} leads ${database}, and not ${machine.id}`;
    });
    return outcome.kind === 'done' ? outcome.value : `the copy is ${outcome.kind}`;
  }

  async #judge(database: string): Promise<void> {
    const cluster = this.#cluster;
    const run = async ({ db }: Running): Promise<void> => {
      const own = db.database(database);
      if (database === MOVED_IN.database) await own.query(`SELECT * FROM ${MOVED_IN.table}`);
      const found = await own.query<{ row: number }>('SELECT row FROM writes ORDER BY rowid');
      const rows = found.map(({ row }) => row);
      cluster.world.violate('application', this.#model.judge(database, rows));
    };
    const request = { client: CLIENT, what: `read ${database}`, run };
    cluster.world.violate('application', await cluster.insist(cluster.any(this.#draw), request));
  }
}

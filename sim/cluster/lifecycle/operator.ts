import type { OrderRequest } from '../../../src/application/supervisor/next-orders.ts';
import {
  APPLICATION_ORDERS,
  type ApplicationReport,
} from '../../../src/base/pure/application-report.ts';
import type { Draw } from '../../common/random.ts';
import type { ApplicationModel } from '../application-model.ts';
import type { Cluster } from '../cluster.ts';
import type { Machine } from '../machine.ts';
import { ApplicationHost, HEALTH } from './host.ts';
import { LifecycleModel, type OrderAnswer } from './model.ts';

const CLIENT = 'operator';
const PLAIN = { node: null, allowsOlder: false } as const;

/** How long an order may take while there are faults, and without them. */
const WAIT_MS = { faults: 6000, calm: 60_000 };

/** Deploys versions and gives orders during the faults, and then requires that each order works. */
export class Operator {
  readonly #cluster: Cluster;
  readonly #writes: ApplicationModel;
  readonly #draw: Draw;
  readonly #model = new LifecycleModel();
  readonly #known = new Map<Machine, ApplicationHost>();
  #newest = 7;

  constructor(cluster: Cluster, writes: ApplicationModel) {
    this.#cluster = cluster;
    this.#writes = writes;
    this.#draw = cluster.world.drawFor(CLIENT);
  }

  hostOf(machine: Machine): ApplicationHost {
    const host =
      this.#known.get(machine) ?? new ApplicationHost(this.#cluster.world, machine, this.#model);
    this.#known.set(machine, host);
    return host;
  }

  /** Ends after the faults, with the newest version installed everywhere, and started. */
  async run(): Promise<void> {
    const { world } = this.#cluster;
    const draw = this.#draw;
    const deploying = this.#deployAll();
    while (world.isWorking) {
      const kind = draw.pick([...APPLICATION_ORDERS, 'move', 'start'] as const);
      const node = kind === 'move' && draw.percent(60) ? draw.pick(this.#hosts).machine.id : null;
      await this.#order({ kind, node, allowsOlder: draw.percent(10) });
      await world.sleep(draw.pick([0, 100, 1000, 4000]));
    }
    await deploying;
    const resume = async (): Promise<string | null> => {
      this.#installEverywhere();
      // The restart is stored for certain, so no earlier order can take effect after it.
      return (
        (await this.#order({ ...PLAIN, kind: 'start' })) ??
        (await this.#order({ ...PLAIN, kind: 'restart' }))
      );
    };
    world.violate('application', await world.eventually(120_000, resume));
  }

  /** Call it when the cluster is at rest. */
  async check(): Promise<void> {
    const { world } = this.#cluster;
    this.#installEverywhere();
    const moves = this.#hosts.map(({ machine }) => ({ kind: 'move', node: machine.id }) as const);
    for (const order of [{ kind: 'stop' }, { kind: 'start' }, ...moves] as const)
      world.violate('application', await this.#order({ ...PLAIN, ...order }));
    const active = this.#hosts.find(({ isActive }) => isActive);
    const standby = this.#hosts.find((host) => host !== active);
    if (active === undefined || standby === undefined) return;
    world.violate('application', await this.#judgeBlocked(active, standby));
    world.violate('application', await this.#judgeHandOver(active));
  }

  get #hosts(): readonly ApplicationHost[] {
    const machines = this.#cluster.members.filter(({ role }) => role !== 'witness');
    return machines.map((machine) => this.hostOf(machine));
  }

  #installEverywhere(): void {
    for (const host of this.#hosts) {
      host.version = this.#newest;
      host.isInstalled = true;
    }
  }

  async #deployAll(): Promise<void> {
    const { world } = this.#cluster;
    const draw = world.drawFor('deployments');
    for (; world.isWorking; await world.sleep(100)) {
      for (const host of this.#hosts) world.violate('application', host.judgeActive());
      if (!draw.percent(15)) continue;
      const host = draw.pick(this.#hosts);
      if (draw.percent(15)) this.#newest++;
      if (draw.percent(10)) host.sicken();
      host.version = draw.percent(85) ? this.#newest : draw.pick([0, this.#newest - 1]);
      host.isInstalled = draw.percent(95);
      world.note(host.machine.id, `has version ${host.isInstalled ? host.version : 'missing'}`);
    }
  }

  /** Gives an order at any node. Returns why it was not carried out, or null. */
  async #order(request: OrderRequest): Promise<string | null> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const what = `app ${request.kind} ${request.node ?? ''}${request.allowsOlder ? ' older' : ''}`;
    const earlier = new Set(this.#known.values().flatMap(({ instances }) => instances));
    this.#model.begin(request, world.now);
    const answer = await cluster.ask(cluster.any(this.#draw), {
      client: CLIENT,
      what,
      run: async ({ node: { application } }) => {
        const waitMs = world.isWorking ? WAIT_MS.faults : WAIT_MS.calm;
        const report = await application.control.order(request, waitMs);
        return { report, term: Number(application.status?.['term'] ?? 0) };
      },
    });
    const isStored = answer.kind === 'refused' && answer.code === 'not-followed';
    const told: OrderAnswer = isStored ? 'stored' : answer.kind;
    world.count(`app ${request.kind} ${told}`);
    this.#model.end(told, {
      now: world.now,
      tenure: answer.kind === 'done' ? answer.value.term : 0,
    });
    if (answer.kind !== 'done') return `${what}: ${'message' in answer ? answer.message : told}`;
    const { report, term: tenure } = answer.value;
    if (report.state === 'stopped' && report.node !== null) this.#writes.endInstancesBefore(tenure);
    world.violate('application', this.#judgeResult(request, report, earlier));
    return null;
  }

  #judgeResult(
    { kind, node }: OrderRequest,
    report: ApplicationReport,
    earlier: ReadonlySet<object>,
  ): string | null {
    if ((node ?? report.node) !== report.node) return `a move to ${node} went to ${report.node}`;
    if (report.state === 'stopped' && (kind === 'stop' || kind === 'move')) return null;
    if (report.state !== 'serving' || kind === 'stop') return `${kind} left it ${report.state}`;
    const needsNew = kind === 'restart' || (kind === 'move' && node === null);
    const host = this.#known.values().find(({ machine }) => machine.id === report.node);
    const serves = host?.instances.some(
      (one) => one.hasAnswered && !(needsNew && earlier.has(one)),
    );
    return serves === true ? null : `${kind} has returned before its copy has answered`;
  }

  /** A standby says by itself that it lacks the command, and a move to it ends no instance. */
  async #judgeBlocked(active: ApplicationHost, standby: ApplicationHost): Promise<string | null> {
    const instance = active.instances.at(-1);
    standby.isInstalled = false;
    await this.#cluster.world.sleep(5000);
    const obstacle = standby.machine.running?.node.application.instance?.obstacle;
    await this.#order({ ...PLAIN, kind: 'move', node: standby.machine.id });
    standby.isInstalled = true;
    if (obstacle?.message !== 'not installed') return 'a standby hides its missing command';
    return instance?.isEnding === false ? null : 'a move to a blocked node has ended the copy';
  }

  /** An instance that stops answering is restarted once, and then handed over. */
  async #judgeHandOver(host: ApplicationHost): Promise<string | null> {
    const before = host.instances.length;
    host.isFaulty = true;
    host.sicken();
    const late = await this.#cluster.world.eventually(HEALTH.startMs + 30_000, () =>
      this.#hosts.some((one) => one !== host && one.isActive) ? null : 'no other node takes over',
    );
    host.isFaulty = false;
    const restarts = host.instances.length - before;
    return late ?? (restarts === 1 ? null : `it was handed over after ${restarts} restarts`);
  }
}

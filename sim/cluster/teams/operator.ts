import type { PlacementControl } from '../../../src/base/pure/placement.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import type { Running } from '../machine.ts';
import type { Workload } from '../workload.ts';

const STEPS = [
  'move',
  'move',
  'move',
  'move',
  'back',
  'back',
  'back',
  'drain',
  'rebalance',
  'copies',
] as const;

const PAUSE_MS = 700;

/** Keeps databases moving: away and back, off a node, and between three, five and all nodes. */
export class Operator implements Workload {
  readonly #cluster: Cluster;
  readonly #draw: Draw;
  readonly #favourites: readonly string[];
  /** The databases that were moved, each with the nodes that it had before. */
  readonly #earlier: { readonly name: string; readonly nodes: readonly string[] }[] = [];
  #drained: string | null = null;

  /** Most of the commands are about the `favourites`. */
  constructor(cluster: Cluster, favourites: readonly string[]) {
    this.#cluster = cluster;
    this.#draw = cluster.world.drawFor('operator');
    this.#favourites = favourites;
  }

  async run(): Promise<void> {
    const { world } = this.#cluster;
    while (world.isWorking) {
      await this[this.#draw.pick(STEPS)]();
      await world.sleep(this.#draw.exponential(PAUSE_MS) % 5000);
    }
    // The check at the end then sees whether a drain takes all copies off its node.
    if (this.#drained === null && this.#draw.percent(50)) await this.drain();
  }

  /** `checkPlaced` judges the result. */
  check(): Promise<void> {
    return Promise.resolve();
  }

  async move(): Promise<void> {
    const { name, nodes, copies } = this.#choose();
    const suited = this.#cluster.members.filter(
      ({ role }) => role === 'voter' || role === 'standby',
    );
    // One node of each zone first, or most commands would be refused.
    const zones = [...Map.groupBy(this.#draw.shuffle(suited), ({ zone }) => zone).values()];
    const inTurn = zones.flatMap((all) => all.map(({ id }, turn) => ({ id, turn })));
    const to = inTurn
      .sort((a, b) => a.turn - b.turn)
      .map(({ id }) => id)
      .slice(0, copies);
    if (await this.#command('move', `${name} to ${to.join()}`, (all) => all.move(name, to)))
      this.#earlier.push({ name, nodes });
  }

  async back(): Promise<void> {
    const last = this.#earlier.pop();
    if (last === undefined) return this.move();
    const { name, nodes } = last;
    await this.#command('move back', `${name} to ${nodes.join()}`, (all) => all.move(name, nodes));
  }

  async drain(): Promise<void> {
    const undo = this.#drained !== null;
    const id = this.#drained ?? this.#cluster.any(this.#draw).id;
    const isDone = await this.#command(undo ? 'undrain' : 'drain', id, (all) =>
      all.drain(id, { undo }),
    );
    // A drain that seems to have failed may have happened.
    const isMember = this.#cluster.members.some((one) => one.id === id);
    this.#drained = undo && (isDone || !isMember) ? null : id;
  }

  async rebalance(): Promise<void> {
    await this.#command('rebalance', '', (all) => all.rebalance());
  }

  async copies(): Promise<void> {
    const { name } = this.#choose();
    const copies = this.#draw.pick([0, 3, 3, 3, 5]);
    await this.#send('copies', `${name} ${copies}`, ({ db }) =>
      db.databases.configure(name, { copies }),
    );
  }

  #choose(): { name: string; nodes: readonly string[]; copies: number } {
    const known = this.#cluster.any(this.#draw).running?.node.databases.known() ?? [];
    const all = known.filter(({ name }) => name !== 'main' && !name.startsWith('quorlite-'));
    const favourites = all.filter(
      ({ name }) => this.#favourites.includes(name) || /^(past|paged$)/.test(name),
    );
    if (favourites.length === 0)
      return { name: this.#draw.pick(this.#favourites), nodes: [], copies: 3 };
    const { name, nodes, settings } = this.#draw.pick(this.#draw.percent(70) ? favourites : all);
    return { name, nodes, copies: settings.copies };
  }

  #command(
    kind: string,
    detail: string,
    run: (control: PlacementControl) => Promise<unknown>,
  ): Promise<boolean> {
    return this.#send(kind, detail, ({ node }) => run(node.databases.placement));
  }

  async #send(
    kind: string,
    detail: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<boolean> {
    const request = { client: 'operator', what: `${kind} ${detail}`, run };
    const answer = await this.#cluster.ask(this.#cluster.any(this.#draw), request);
    this.#cluster.world.count(`operator: ${kind} ${answer.kind}`);
    return answer.kind === 'done';
  }
}

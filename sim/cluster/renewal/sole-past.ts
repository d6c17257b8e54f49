/** The steps and the checks of `last-copy.ts`. */

import { finished } from '../../../src/base/disk/task.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { decodeText } from '../../../src/base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../../src/base/pure/ids.ts';
import type { ClusterParts } from '../../../src/cluster/databases/cluster-parts.ts';
import type { DatabaseNode } from '../../../src/cluster/local/database-node.ts';
import type { PastQuestion } from '../../../src/cluster/past/messages.ts';
import { Calls } from '../../../src/replication/peer/calls.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster } from '../cluster.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import { appendAndRead, idsIn } from '../rows.ts';
import type { State } from '../space/tenant.ts';
import type { States } from '../states.ts';
import { awaitMember, awaitMoves, operate } from './story.ts';

/** The name of the database. */
export const SHOP = 'shop';

/** A node repeats a failed transfer within this time. */
const RETRY_MS = 20_000;

/** One database whose past few nodes have. It intercepts their questions until it is disposed. */
export class SolePast implements Disposable {
  /** Says which questions about the past do not reach their node. */
  drops: (kind: PastQuestion['kind'], to: NodeId) => boolean = () => false;
  group: GroupId = 0;
  readonly cluster: Cluster;
  /** The machine that has founded the cluster. */
  readonly first: Machine;
  readonly #states: States;
  readonly #draw: Draw;
  readonly #written: State[] = [];
  readonly #interception: Disposable;

  constructor(cluster: Cluster, states: States) {
    this.cluster = cluster;
    this.first = must(cluster.machines[0], () => 'No machine');
    this.#states = states;
    this.#draw = cluster.world.drawFor('last copy');
    const drops = (body: Uint8Array, to: NodeId): boolean =>
      this.drops((JSON.parse(decodeText(body)) as PastQuestion).kind, to);
    this.#interception = intercept(Calls.prototype, 'call', (call) => {
      return function (this: Calls, to, question, done): () => void {
        const isDropped = question.topic === TOPIC.past && drops(question.body, to);
        return call.call(this, isDropped ? 'nobody' : to, question, done);
      };
    });
  }

  [Symbol.dispose](): void {
    this.#interception[Symbol.dispose]();
  }

  /** Adds a voter. */
  async add(): Promise<Machine> {
    const machine = this.cluster.add('voter');
    await awaitMember(this.cluster, machine);
    await this.pause(1500);
    return machine;
  }

  /** Creates the database through the first machine, and writes to it. */
  async create(copies: number): Promise<void> {
    await this.demand(this.first, 'create', async ({ db }) => {
      await db.databases.create(SHOP, { copies });
      const listed = (await db.databases.list()).find(({ name }) => name === SHOP);
      this.group = must(listed, () => 'Not listed').id;
    });
    await this.write(this.first);
  }

  async write(machine: Machine): Promise<void> {
    for (let left = 2 + this.#draw.below(2); left > 0; left--)
      await this.demand(machine, 'write', async ({ db }) => {
        this.#written.push(await appendAndRead(db.database(SHOP), this.#written.length + 1));
      });
  }

  /** Makes the next copy from these machines begin with a snapshot. */
  async compact(machines: readonly Machine[]): Promise<void> {
    for (const machine of machines)
      await this.demand(machine, 'compact', async ({ node }) =>
        (await node.databases.find(SHOP)).compact(),
      );
  }

  async move(machines: readonly Machine[]): Promise<void> {
    const to = machines.map(({ id }) => id);
    await operate(this.cluster, 'move', ({ node }) => node.databases.placement.move(SHOP, to));
    await awaitMoves(this.cluster);
    await this.pause(3000);
  }

  /** Waits for this time, and up to half as long again. */
  pause(leastMs: number): Promise<void> {
    return this.cluster.world.sleep(leastMs + this.#draw.below(leastMs / 2));
  }

  /** Lets all questions through, and waits until each node has tried again. */
  heal(): Promise<void> {
    this.drops = () => false;
    return this.cluster.world.sleep(RETRY_MS);
  }

  /** Calls `act` inside the process of a machine. */
  inside(machine: Machine, act: (node: DatabaseNode) => unknown): Promise<void> {
    return this.demand(machine, 'fault', async () => act(this.partsOf(machine).node));
  }

  /** Deletes a machine's history unnoticed, so that `checkStates` depends on the others. */
  forget(machine: Machine): Promise<void> {
    return this.inside(machine, ({ history }) => finished(history.discard(this.group)));
  }

  partsOf({ id, running }: Machine): ClusterParts {
    return this.#states.partsOf(must(running, () => `${id} is down`));
  }

  /** Checks that a fork reaches each acknowledged state, through `machine` or through any. */
  async checkStates(machine?: Machine): Promise<void> {
    const { cluster } = this;
    for (const { index, ids } of this.#written)
      await this.demand(machine ?? cluster.any(this.#draw), `fork at ${index}`, async ({ db }) => {
        await db.databases.fork(SHOP, `fork${index}`, { at: index });
        const found = (await idsIn(db.database(`fork${index}`))).join();
        if (found !== ids.join()) cluster.world.violate('past', `index ${index} has [${found}]`);
      });
  }

  /** Checks that a machine lists each acknowledged commit. */
  checkCommits(machine: Machine): Promise<void> {
    return this.demand(machine, 'list', async ({ db }) => {
      const listed = (await db.databases.history(SHOP, { limit: 100 })).map(({ index }) => index);
      const missing = this.#written.find(({ index }) => !listed.includes(index));
      if (missing === undefined) return;
      this.cluster.world.violate('past', `${machine.id} does not list commit ${missing.index}`);
    });
  }

  /** Checks that the dropped database comes back with its last write. */
  checkComesBack(): Promise<void> {
    const { cluster } = this;
    const { ids } = must(this.#written.at(-1), () => 'Nothing was written');
    return this.demand(cluster.any(this.#draw), 'bring back', async ({ db }) => {
      await db.databases.restore(SHOP);
      const found = (await idsIn(db.database(SHOP))).join();
      if (found !== ids.join()) cluster.world.violate('undo', `it comes back with [${found}]`);
    });
  }

  /** Checks that a machine reports the past as overdue for this reason. Null means no report. */
  checkReport(machine: Machine, reason: RegExp | null): void {
    const summary = this.partsOf(machine).scheduler.reports.summaries.past;
    const error = summary?.longest.find(({ database }) => database === SHOP)?.error ?? '';
    const isOverdue = summary !== undefined && summary.overdue > 0;
    if (reason === null ? summary === undefined : isOverdue && reason.test(error)) return;
    this.cluster.world.violate('past', `${machine.id} reports ${JSON.stringify(summary)}`);
  }

  /** Sends a request that must succeed at once. */
  async demand(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> {
    const answer = await this.cluster.ask(machine, { client: SHOP, what, run });
    if (answer.kind !== 'done')
      this.cluster.world.violate('past', `cannot ${what}: ${JSON.stringify(answer)}`);
  }
}

import { must } from '../../../src/base/pure/assert.ts';
import type { ErrorCode } from '../../../src/base/pure/errors.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import type { ClusterParts } from '../../../src/cluster/databases/cluster-parts.ts';
import { Headers } from '../../../src/database/requests/headers.ts';
import { Calls } from '../../../src/replication/peer/calls.ts';
import type { Draw } from '../../common/random.ts';
import type { Cluster, Request } from '../cluster.ts';
import type { Faults } from '../faults.ts';
import { intercept } from '../intercept.ts';
import type { Machine, Running } from '../machine.ts';
import type { FaultKind } from '../plan.ts';
import { idsIn } from '../rows.ts';
import type { States } from '../states.ts';
import type { World } from '../world.ts';

/** A node must try again, and pauses that double allow about a dozen attempts. */
const ATTEMPTS = { min: 2, max: 20 } as const;

/** The clients reach any moment that a script aims at within this time. */
const REACHED_MS = 120_000;

/** The steps of which a script is made. */
export class ScriptSteps {
  readonly cluster: Cluster;
  readonly world: World;
  readonly draw: Draw;
  readonly first: Machine;
  readonly states: States;
  readonly faults: Faults;

  constructor(cluster: Cluster, states: States, faults: Faults) {
    this.cluster = cluster;
    this.world = cluster.world;
    this.draw = cluster.world.drawFor('script');
    this.first = must(cluster.machines[0], () => 'No machine');
    this.states = states;
    this.faults = faults;
  }

  get catalogLeader(): Machine {
    const leader = this.cluster.members.find((one) => this.partsOf(one).node.isLeader);
    return must(leader, () => 'The catalog has no leader');
  }

  /** Makes a machine the leader of the catalog. */
  async leadCatalog(machine: Machine): Promise<void> {
    await this.insist(machine, 'lead the catalog', (running) =>
      this.states.partsOf(running).catalog.transferLeadership(machine.id, 1000),
    );
  }

  /** Waits for this time, and up to half as long again. */
  pause(leastMs: number): Promise<void> {
    return this.world.sleep(leastMs + this.draw.below(leastMs / 2));
  }

  /** Waits until `listen` reports the moment for a fault. @throws if that does not come */
  awaitMoment<T>(what: string, listen: (onReached: (value: T) => void) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      this.world.clock.after(REACHED_MS, () => reject(new Error(`The script has seen no ${what}`)));
      listen(resolve);
    });
  }

  /** Begins a fault of a machine. Resolves when it is repaired. */
  inject(kind: FaultKind, machine: Machine, forMs: number): Promise<void> {
    const node = this.cluster.members.indexOf(machine);
    this.faults.inject({ atMs: 0, kind, forMs, node, other: this.draw.below(60) });
    return this.world.sleep(forMs + 1);
  }

  /** Returns a random member that is not `machine`. */
  otherThan(machine: Machine): Machine {
    return this.draw.pick(this.cluster.members.filter((one) => one !== machine));
  }

  partsOf({ id, running }: Machine): ClusterParts {
    return this.states.partsOf(must(running, () => `${id} is down`));
  }

  /** Wakes a database, and returns the machine that leads it. */
  async leaderOf(name: string): Promise<Machine> {
    let leader: Machine | undefined;
    await this.insist(this.first, `find the leader of ${name}`, async ({ db, node }) => {
      await idsIn(db.database(name));
      const database = await node.databases.find(name);
      leader = this.cluster.members.find(({ id }) => id === database.leader()?.id);
    });
    return must(leader, () => `${name} has no leader`);
  }

  /** Drops the calls of a topic to and from a machine, until the result is disposed. */
  dropCalls(topic: number, machine: Machine): Disposable {
    const { calls } = this.partsOf(machine).node.opened;
    return intercept(Calls.prototype, 'call', (call) => {
      return function (this: Calls, to, question, done): () => void {
        const isDropped = question.topic === topic && (to === machine.id || this === calls);
        return call.call(this, isDropped ? 'nobody' : to, question, done);
      };
    });
  }

  /** Makes the calls of a topic wait before they are sent, until the result is disposed. */
  delayCalls(topic: number, delayMs: number): Disposable {
    const nodes = this.cluster.members.map((machine) => this.partsOf(machine));
    return intercept(Calls.prototype, 'call', (call) => {
      return function (this: Calls, to, question, done): () => void {
        const own = nodes.find(({ node }) => node.opened.calls === this);
        const send = (): (() => void) => call.call(this, to, question, done);
        if (question.topic !== topic || own === undefined) return send();
        const timer = own.clock.after(delayMs, send);
        return () => timer.cancel();
      };
    });
  }

  /** Makes each new header of a database wait, until the result is disposed. */
  delayHeaders(name: string, delayMs: number): Disposable {
    const nodes = this.cluster.members.map((machine) => this.partsOf(machine));
    return intercept(Headers.prototype, 'set', (set) => {
      return async function (this: Headers, ...asked): ReturnType<Headers['set']> {
        const own = nodes.find(({ agent }) => agent.named.get(name)?.held.inside?.headers === this);
        if (own !== undefined) await sleep(own.clock, delayMs);
        return set.apply(this, asked);
      };
    });
  }

  /** Judges how often something was tried in about ten seconds of a fault. */
  expectRare(what: string, attempts: number): void {
    if (attempts >= ATTEMPTS.min && attempts <= ATTEMPTS.max) return;
    this.world.violate('running', `${attempts} ${what} were tried during one fault`);
  }

  /** Sends a request that must succeed at once. */
  async demand(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> {
    const answer = await this.cluster.ask(machine, { client: 'script', what, run });
    if (answer.kind === 'done') return;
    this.world.violate('calm', `cannot ${what}: ${JSON.stringify(answer)}`);
  }

  /** Sends a request that must be refused with `code`. */
  async expectRefusal(
    machine: Machine,
    { what, run, code }: Omit<Request<unknown>, 'client'> & { readonly code: ErrorCode },
  ): Promise<void> {
    const answer = await this.cluster.ask(machine, { client: 'script', what, run });
    const told = answer.kind === 'refused' ? answer.code : answer.kind;
    if (told !== code) this.world.violate('answers', `${what} is ${told} instead of ${code}`);
  }

  /** Repeats a request until it succeeds. */
  async insist(
    machine: Machine,
    what: string,
    run: (running: Running) => Promise<unknown>,
  ): Promise<void> {
    const complaint = await this.cluster.insist(machine, { client: 'script', what, run });
    this.world.violate('available', complaint);
  }
}

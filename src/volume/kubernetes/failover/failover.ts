/**
 * Applies the rules of failover, in rounds. Every node does, so one that reaches Kubernetes and
 * the catalog's leader is enough. Nothing is queued: each round decides anew from the present.
 *
 * A round takes its view of Kubernetes first, and asks the leader afterwards. So an old verdict
 * never meets the label or the pods of a node that has returned since.
 */

import { messageOf } from '../../../base/pure/errors.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { type DriverProblem, driverProblem } from '../../../base/pure/problems/views.ts';
import { defaultCutOffMs } from '../../../base/pure/silence.ts';
import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { sleep } from '../../../base/system/waiting.ts';
import type { Catalog } from '../../../cluster/catalog/records.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import type { RollCall } from '../../../cluster/control/roll-call.ts';
import type { Attachments } from '../../service/tenures/attachments.ts';
import { isKubernetesError } from '../api/port.ts';
import { AbandonedVolumes } from './abandoned.ts';
import type { KubernetesView } from './facts.ts';
import { FitnessChecks, type FitnessParts } from './fitness.ts';
import { Patience } from './patience.ts';
import { FailoverRequests } from './requests.ts';
import { destinationsOf, type FailoverFacts, failoverSteps, type NodeFitness } from './rules.ts';
import { FailoverWatches, type WatchSources } from './watches.ts';

/** What failover works with. It runs until `scope` stops. */
export interface FailoverOptions extends WatchSources, Pick<FitnessParts, 'databases'> {
  readonly application: {
    readonly kubernetes: { unready: string | null };
    whenEntered(): Promise<FailoverMember>;
  };
  /** Whether kubelet has accepted the driver. */
  readonly isRegistered: () => boolean;
  /** With false, the node only keeps its own label, and deletes no pod. */
  readonly movesPods: boolean;
}

/** The failover of one node. */
export interface Failover {
  /** Whether this node should serve the claims. For a few seconds, none or two may be chosen. */
  readonly isChosen: () => boolean;
  /** Moves this machine's pods away. The driver must answer kubelet meanwhile. Never rejects. */
  readonly evacuate: () => Promise<void>;
}

interface FailoverMember {
  readonly parts: Parts;
  readonly rollCall: RollCall;
  readonly volumes: { readonly attachments: Pick<Attachments, 'attach' | 'checkFit'> };
}

type RoundFacts = KubernetesView & Pick<FailoverFacts, 'self' | 'present'>;

/** The pause between rounds. Events shorten it, but a node without volumes dies without one. */
const ROUND_MS = { least: 50, leaderless: 250, most: 1000 };

/** The longest evacuation. The manifest gives quorlite's pod 120 s to stop. */
const EVACUATION_MS = 90_000;

/** How long an evacuation waits for outdated machines to drop their labels. */
const LEAVING_MS = 10_000;

/** How long the replacements of evacuated pods may take to reach the scheduler. */
const SCHEDULING_MS = 15_000;

const BEHIND = 'this node has not caught up with the others';

const UNREGISTERED = driverProblem(
  'csi-unregistered',
  'kubelet has not registered the driver, so no pod gets a volume on this machine',
);

/** Starts failover as soon as the node is a member. */
export function startFailover(options: FailoverOptions): Failover {
  const { application, scope } = options;
  let rounds: FailoverRounds | null = null;
  const run = async (): Promise<void> => {
    const member = await application.whenEntered();
    if (scope.isStopped) return;
    rounds = new FailoverRounds(options, member);
    await rounds.run();
  };
  application.kubernetes.unready = 'this node is still starting';
  scope.spawn(run());
  return {
    isChosen: () => rounds?.isChosen === true,
    evacuate: async () => await rounds?.evacuate(),
  };
}

class FailoverRounds {
  isChosen = false;
  readonly #options: FailoverOptions;
  readonly #member: FailoverMember;
  readonly #watches: FailoverWatches;
  readonly #checks: FitnessChecks;
  readonly #requests: FailoverRequests;
  readonly #abandoned: AbandonedVolumes;
  readonly #obstacles: Patience;
  readonly #failures: Patience;
  /** Aborted by the first event after a round has begun. */
  #changed = new AbortController();
  /** Its scope stops when the node may stop. */
  #evacuation: { readonly since: number; readonly scope: Scope } | null = null;
  /** For each machine whose pod of quorlite is stopping, when this node first saw that. */
  #stoppingSince: ReadonlyMap<string, number> = new Map();
  /** When this node last saw any node stopping. */
  #stoppingSeenAt = -Infinity;

  constructor(options: FailoverOptions, member: FailoverMember) {
    const { api, databases, scope } = options;
    const { attachments } = member.volumes;
    const onChange = (): void => this.#changed.abort();
    // A node keeps its label for as long as it would keep its volumes.
    const patienceMs = defaultCutOffMs(member.parts.node);
    this.#options = options;
    this.#member = member;
    this.#watches = new FailoverWatches(options, onChange);
    this.#checks = new FitnessChecks({ attachments, databases, scope, onChange });
    this.#requests = new FailoverRequests(api, scope.logger, scope.clock);
    this.#abandoned = new AbandonedVolumes(attachments, scope);
    this.#obstacles = new Patience(scope.clock, patienceMs);
    this.#failures = new Patience(scope.clock, patienceMs);
    scope.onStop(onChange);
  }

  async run(): Promise<void> {
    const { scope } = this.#options;
    const { agent } = this.#member.parts;
    while (!scope.isStopped) {
      this.#changed = new AbortController();
      this.#watches.endDeleted();
      const holders = holdersIn(agent.catalog);
      const { view, problem } = this.#watches;
      const present = await this.#askLeader();
      if (scope.isStopped) return;
      const failure = problem === null ? await this.#apply(view, present) : failingApi(problem);
      this.#report(failure);
      this.#abandoned.follow(agent.catalog, this.isChosen ? this.#watches.podlessVolumes : []);
      await scope.sleep(failure === null ? ROUND_MS.least : ROUND_MS.most);
      const pauseMs = present === null ? ROUND_MS.leaderless : ROUND_MS.most;
      const hasLostHolder = (catalog: Catalog): boolean => !holders.isSubsetOf(holdersIn(catalog));
      if (failure === null) await agent.until(hasLostHolder, pauseMs, this.#changed.signal);
    }
  }

  async evacuate(): Promise<void> {
    const { clock, logger } = this.#options.scope;
    this.#evacuation ??= { since: clock.now(), scope: this.#options.scope.child() };
    const { scope } = this.#evacuation;
    this.#changed.abort();
    await sleep(clock, EVACUATION_MS, scope.signal);
    if (!scope.isStopped) logger.warn?.('Stopping although some pods have not ended in time');
  }

  async #askLeader(): Promise<FailoverFacts['present']> {
    const { parts, rollCall } = this.#member;
    const volunteers =
      this.#watches.problem === null && this.#checks.refusal === null && this.#evacuation === null;
    const asking = rollCall.ask({ volunteers });
    const roll = await asking.catch(this.#options.scope.tolerate(isOperational));
    this.isChosen = roll?.chosen === parts.node.id;
    return roll?.present ?? null;
  }

  /** Takes the steps that are due, and returns why that has failed. */
  async #apply(
    view: KubernetesView,
    present: FailoverFacts['present'],
  ): Promise<DriverProblem | null> {
    const { id } = this.#member.parts.node;
    const self = view.machines.find(({ name }) => name === id);
    if (self === undefined) return unknownMachine(id);
    this.#requests.follow(view);
    const steps = failoverSteps(this.#complete({ ...view, self, present }));
    const errors = await this.#requests.send(steps);
    if (steps.some(({ kind }) => kind === 'stop')) this.#evacuation?.scope.stop();
    for (const error of errors) this.#options.scope.expect(error, isKubernetesError);
    return errors.length === 0 ? null : failingApi(messageOf(errors[0]));
  }

  /** Adds the facts that depend on the time, and on earlier rounds. */
  #complete(facts: RoundFacts): FailoverFacts {
    const { movesPods, scope } = this.#options;
    const now = scope.clock.now();
    this.#noteStopping(facts, now);
    const isEvacuating = now < this.#stoppingSeenAt + SCHEDULING_MS;
    const pinnedPods = facts.pods.filter((pod) => this.#requests.isPinned(pod));
    const pinned = new Set(pinnedPods.map(({ key }) => key.uid));
    const known = { ...facts, movesPods, isEvacuating, pinned };
    if (this.#evacuation === null) return { ...known, state: this.#judgeFitness(facts) };
    return { ...known, state: now < this.#evacuation.since + LEAVING_MS ? 'leaving' : 'stopping' };
  }

  /** On a dead machine, or under a dead kubelet, quorlite's pod never finishes stopping. */
  #noteStopping({ machines, present }: RoundFacts, now: number): void {
    const earlier = this.#stoppingSince;
    const stopping = machines.filter(({ driver }) => driver?.isStopping === true);
    this.#stoppingSince = new Map(stopping.map(({ name }) => [name, earlier.get(name) ?? now]));
    for (const [name, since] of this.#stoppingSince)
      if (present?.includes(name) === true && now < since + EVACUATION_MS)
        this.#stoppingSeenAt = now;
  }

  #judgeFitness(facts: RoundFacts): NodeFitness {
    const { kubernetes } = this.#options.application;
    const { self, present } = facts;
    // Other nodes have taken the label, so this node has been away.
    if (present?.includes(self.name) !== true && !self.isLabelled) this.#checks.isCaughtUp = false;
    const obstacle = this.#obstacleOf(facts);
    const lasting = this.#obstacles.lasting(obstacle);
    problemsOf(this.#options.scope.logger).replace(this.#obstacles, lasting ? [lasting] : []);
    if (obstacle !== null) kubernetes.unready = obstacle.fields.reason;
    else if (!this.#checks.isCaughtUp) kubernetes.unready = BEHIND;
    else if (self.isLabelled) kubernetes.unready = null;
    if (obstacle === null) return 'fit';
    return lasting === null ? 'unsure' : 'unfit';
  }

  #obstacleOf(facts: RoundFacts): DriverProblem | null {
    const { self, present } = facts;
    const { refusal, isCaughtUp } = this.#checks;
    if (!this.#options.isRegistered()) return UNREGISTERED;
    if (refusal !== null) return unfitNode(refusal);
    if (present?.includes(self.name) !== true) return unfitNode('this node has no majority');
    // A node that lacks one copy can still mount the other volumes, which is better than no node.
    const isSpare = !self.isLabelled && destinationsOf(facts).length > 0;
    return !isCaughtUp && isSpare ? unfitNode(BEHIND) : null;
  }

  #report(failure: DriverProblem | null): void {
    const { kubernetes } = this.#options.application;
    const lasting = this.#failures.lasting(failure);
    problemsOf(this.#options.scope.logger).replace(this.#failures, lasting ? [lasting] : []);
    // A node that was ready stays so, since its clients and its mounts need no Kubernetes.
    if (failure !== null && kubernetes.unready !== null) kubernetes.unready = failure.fields.reason;
    if (lasting !== null) this.#evacuation?.scope.stop();
  }
}

function holdersIn({ volumeTenures }: Catalog): Set<string> {
  return new Set([...volumeTenures.values()].flatMap(({ node }) => node ?? []));
}

function unfitNode(cause: string): DriverProblem {
  return driverProblem('csi-unfit', `no pod gets a volume on this machine: ${cause}`);
}

function failingApi(cause: string): DriverProblem {
  return driverProblem('csi-api', `this node cannot move pods: ${cause}`);
}

function unknownMachine(id: string): DriverProblem {
  const reason = `Kubernetes has no machine named ${id}, so this node gets no pods and moves none`;
  const remedy = 'The id of a node must be the name of its machine in "kubectl get nodes"';
  return { ...driverProblem('csi-setup', reason), remedy };
}

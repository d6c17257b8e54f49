import { isLoopback, parseAddress } from '../../base/pure/address.ts';
import {
  type HostReport,
  type InstanceReport,
  instanceWithoutFiles,
} from '../../base/pure/application-report.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { unprotectedFilesIn } from '../../base/pure/problems/views.ts';
import { whenAborted } from '../../base/system/waiting.ts';
import { JointStop } from '../../cluster/control/joint-stop.ts';
import { Peers } from '../../cluster/control/peers.ts';
import { RollCall } from '../../cluster/control/roll-call.ts';
import { Tenure } from '../../cluster/control/tenure.ts';
import { tenuresByHolder, Watch } from '../../cluster/control/watch.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import type { DatabaseRegistry } from '../../cluster/local/registry.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { Volumes } from '../../volume/service/volumes.ts';
import type { LocalFolder } from '../../volume/tables/local-folder.ts';
import type { OwnFolders } from '../../volume/tables/own-folders.ts';
import type { ProxyCounts, ProxyExchange } from '../proxy/exchange.ts';
import { ApplicationProxy, type ProxySettings } from '../proxy/proxy.ts';
import { ApplicationControl, type ReportQuestion } from './control.ts';
import { FileRecords } from './file-records.ts';
import { ApplicationFiles } from './files.ts';
import type { LocalFiles } from './local-files.ts';
import { exchangeOf, proxyPartsOf, withProxiedInstances } from './proxying.ts';
import { Successors } from './successors.ts';
import { type Supervision, Supervisor } from './supervisor.ts';

/** An application has `applicationFiles` under the drivers, and `volumeFolders` with volumes. */
export interface ApplicationSettings {
  readonly applicationFiles?: LocalFiles;
  readonly volumeFolders?: ReadonlyMap<string, LocalFolder>;
  readonly proxy?: ProxySettings;
}

/** The parts of a cluster's member. */
interface Entered {
  readonly parts: ClusterParts;
  readonly watch: Watch;
  readonly rollCall: RollCall;
  readonly successors: Successors;
  readonly files: ApplicationFiles;
  readonly volumes: Volumes;
  readonly proxy: ApplicationProxy;
  readonly exchange: ProxyExchange;
}

/**
 * A node's share in running an application on the cluster. Every node has one, because any may lead
 * the catalog, and is asked for the application's files.
 */
export class Application {
  /** `unready` says why Kubernetes must not stop the next node of a rollout yet. */
  readonly kubernetes: { unready: string | null } = { unready: null };
  /** Null until the node is a member. */
  volumeReports: Volumes['reports'] | null = null;
  /** Null until the node is a member. */
  jointStop: JointStop | null = null;
  readonly #proxy: ProxySettings | null;
  readonly #local: LocalFiles | null;
  readonly #folders: ReadonlyMap<string, LocalFolder> | null;
  readonly #entered = Promise.withResolvers<Entered>();
  #control: ApplicationControl | null = null;
  #parts: ClusterParts | null = null;
  #exchange: ProxyExchange | null = null;
  #supervisor: Supervisor | null = null;
  #hold: Promise<void> | null = null;

  constructor({ applicationFiles, volumeFolders, proxy }: ApplicationSettings) {
    const local = applicationFiles ?? null;
    this.#folders = volumeFolders ?? (local && new Map());
    this.#local = local;
    this.#proxy = proxy ?? null;
  }

  /** The figures of the proxies, once the node has had one. */
  get proxyCounts(): ProxyCounts | null {
    return this.#exchange?.wasUsed === true ? this.#exchange.counts : null;
  }

  /** The node that has the current tenure, as far as this one knows. */
  get activeNode(): NodeId | null {
    const agent = this.#parts?.agent;
    return agent?.isCurrent === true ? agent.catalog.active.node : null;
  }

  /** Whether another member with data has a peer address on this machine. */
  get sharesMachine(): boolean {
    if (this.#parts === null) return false;
    const { members, host } = this.#parts.node;
    const own = parseAddress(host.self.peerAddress)?.host;
    return members
      .filter(({ id, role }) => id !== host.self.id && role !== 'witness')
      .some(
        ({ peerAddress }) => isLoopback(peerAddress) || parseAddress(peerAddress)?.host === own,
      );
  }

  /** Whether this node is a member, and hears from the leader of the catalog. */
  get contact(): 'no cluster' | 'no majority' | 'majority' {
    if (this.#parts === null) return 'no cluster';
    return this.#parts.catalog.leader() === null ? 'no majority' : 'majority';
  }

  /** Whether a load balancer should send the application's requests to this machine. */
  get isActive(): boolean {
    return this.#supervisor?.isActive === true;
  }

  /** Whether an operator has stopped the application. */
  get isStopped(): boolean {
    return this.#parts?.agent.catalog.orders.isStopped === true;
  }

  /** What this node does for the application, or null if it has no command. */
  get instance(): InstanceReport | null {
    return this.#supervisor?.report ?? null;
  }

  /** @throws {QuorliteError} `not-ready` until the node is a member */
  get control(): ApplicationControl {
    if (this.#control !== null) return this.#control;
    throw new QuorliteError('not-ready', 'this node has not joined its cluster yet');
  }

  /** The section of `/status`, or null if this node knows of no application. */
  get status(): Readonly<Record<string, unknown>> | null {
    const active = this.#parts?.agent.catalog.active;
    if (active === undefined || (active.term === 0 && this.#supervisor === null)) return null;
    return { ...active, active: this.isActive };
  }

  /** Lets `supervise` start no instance until the returned function is called. */
  hold(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#hold = promise;
    return resolve;
  }

  /** Called once the node is a member. */
  enter(parts: ClusterParts, databases: DatabaseRegistry, ownFolders: OwnFolders | null): void {
    const watch = new Watch(parts);
    const rollCall = new RollCall({ ...parts, watch });
    this.#parts = parts;
    const drivenFiles = async () =>
      (await new FileRecords(parts.table).all()).filter(({ state }) => state === 'ready');
    const volumes = new Volumes(
      { ...parts, databases, watch },
      { folders: this.#folders, ownFolders, drivenFiles },
    );
    const files = new ApplicationFiles({ ...parts, databases }, this.#local);
    this.#control = new ApplicationControl(parts, (question) =>
      this.#reportAs(parts.node.id, question),
    );
    const successors = new Successors(parts, this.#control);
    const exchange = exchangeOf(parts);
    const proxyParts = proxyPartsOf({ ...parts, exchange }, this, successors);
    const proxy = new ApplicationProxy(proxyParts, this.#proxy);
    this.volumeReports = volumes.reports;
    this.jointStop = jointStopOf(parts, volumes);
    this.#exchange = exchange;
    this.#entered.resolve({ parts, proxy, exchange, successors, watch, rollCall, files, volumes });
    parts.scope.spawn(watch.run());
    if (!parts.node.isWitness)
      parts.scope.spawn(Promise.resolve(this.#hold).then(() => volumes.ownFolders?.run()));
  }

  /**
   * Resolves once the node is a member and knows the current catalog. `tenure` is for an instance
   * that runs beside others.
   */
  async share(): Promise<
    Pick<Entered, 'files' | 'volumes' | 'proxy'> & { readonly tenure: Tenure }
  > {
    const { parts, files, volumes, proxy } = await this.#entered.promise;
    const { agent } = parts;
    await this.#hold;
    await agent.until(() => agent.isCurrent, parts.scope.signal);
    return { files, volumes, proxy, tenure: new Tenure(parts, 0) };
  }

  /** Resolves, once the node is a member, with what `volume mount` and the CSI driver need. */
  whenEntered(): Promise<Pick<Entered, 'parts' | 'exchange' | 'rollCall' | 'volumes'>> {
    return this.#entered.promise;
  }

  /** See `Supervisor.run`. Call it once the node is a member. */
  async supervise(supervision: Supervision, signal: AbortSignal): Promise<number> {
    const { parts, watch, proxy, successors } = await this.#entered.promise;
    const hold = this.#hold;
    // After the signal, the supervisor returns at once.
    if (hold !== null) await Promise.race([hold, whenAborted(signal)]);
    this.#supervisor = new Supervisor(
      { ...parts, successors, reportOf: (id) => this.control.reportOf(id) },
      watch,
      withProxiedInstances(supervision, proxy),
    );
    try {
      return await this.#supervisor.run(signal);
    } finally {
      this.#supervisor = null;
    }
  }

  async #reportAs(id: NodeId, question: ReportQuestion): Promise<HostReport | null> {
    const supervisor = this.#supervisor;
    if (supervisor === null) return null;
    if (question === 'rehearse') await supervisor.installation.rehearse();
    await supervisor.installation.refresh();
    const entered = await this.#entered.promise;
    const volumes = entered.volumes.movedIn;
    const { hasRoom } = entered.successors;
    const names = question === 'hide names' ? 'hidden' : 'shown';
    const unprotected = unprotectedFilesIn(problemsOf(entered.parts.logger).shownWith(names));
    const { report } = supervisor;
    const instance = names === 'shown' ? report : instanceWithoutFiles(report);
    return { id, ...instance, volumes, hasRoom, unprotected };
  }
}

function jointStopOf({ agent, node, scope }: ClusterParts, volumes: Volumes): JointStop {
  const peers = new Peers<null>(node, TOPIC.jointStop, (_question, _signal, from) =>
    jointStop.answer(from),
  );
  // One of these takes over the volumes of a holder that stops.
  const standbys = (): NodeId[] =>
    node.members
      .filter(({ role, incarnation }) => role !== 'witness' && node.isConnected(incarnation))
      .map(({ id }) => id);
  const jointStop: JointStop = new JointStop({
    scope,
    holders: () => {
      const successors = agent.catalog.volumes.size > 0 ? standbys() : [];
      const all = new Set([...tenuresByHolder(agent.catalog).keys(), ...successors]);
      return [...all].filter((id) => id !== node.id);
    },
    ask: (holder, patience) => peers.ask(holder, null, patience),
    mayHaveUnsynced: () => volumes.mayHaveUnsynced,
    drain: (stopping) => volumes.departures.drain(stopping),
  });
  return jointStop;
}

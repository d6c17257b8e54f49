/**
 * What the proxies of one node share. `quorlite run` has one proxy, and so has each command of
 * `volume mount`. Their targets may be equal, so a request to another node names its application.
 */

import type { Address, NodeId } from '../../base/pure/ids.ts';
import type { PeerStream } from './peer-stream.ts';
import { PeerStreams, type PeerStreamsParts } from './peer-streams.ts';
import { type ProxyRequest, qualifiedTarget } from './stream-codec.ts';
import { TurnBudget } from './turn-budget.ts';

/** What the proxies need of their node. */
export interface ExchangeParts extends Omit<PeerStreamsParts, 'onOpen'> {
  readonly isMember: (id: NodeId) => boolean;
}

/** The figures of all proxies of a node. */
export interface ProxyCounts {
  open: number;
  waiting: number;
  /** What has become of the connections of this node's clients. */
  readonly outcomes: Record<'local' | 'forwarded' | 'timeout' | 'refused', number>;
  readonly bytesFrom: Record<'client' | 'application', number>;
}

/** One proxy, as the exchange knows it. */
export interface ProxiedApplication {
  /** The attached volumes of its command. The application of `quorlite run` has none. */
  readonly volumes: readonly string[];
  readonly targets: readonly Address[];
  readonly onOpen: (stream: PeerStream, request: ProxyRequest) => void;
}

/** Gives the streams of other nodes to the right proxy, and each target to one application. */
export class ProxyExchange {
  readonly counts: ProxyCounts = {
    open: 0,
    waiting: 0,
    outcomes: { local: 0, forwarded: 0, timeout: 0, refused: 0 },
    bytesFrom: { client: 0, application: 0 },
  };
  readonly budget: TurnBudget;
  readonly #parts: ExchangeParts;
  readonly #streams: PeerStreams;
  readonly #applications = new Set<ProxiedApplication>();
  /** Those with an instance on this machine, in the order of their starts. */
  readonly #running = new Set<ProxiedApplication>();
  #wasUsed = false;

  constructor(parts: ExchangeParts) {
    this.#parts = parts;
    this.budget = new TurnBudget(parts.clock);
    this.#streams = new PeerStreams({ ...parts, onOpen: (...open) => this.#onOpen(...open) });
  }

  /** Whether this node has had a `--proxy` since its start. */
  get wasUsed(): boolean {
    return this.#wasUsed;
  }

  add(application: ProxiedApplication): void {
    this.#applications.add(application);
    this.#wasUsed ||= application.targets.length > 0;
  }

  remove(application: ProxiedApplication): void {
    this.#applications.delete(application);
    this.#running.delete(application);
  }

  onStart(application: ProxiedApplication): void {
    this.#running.add(application);
  }

  onExit(application: ProxiedApplication): void {
    this.#running.delete(application);
  }

  /**
   * Returns why `asker` may not connect to a target, or null. The instance that has started first
   * has the port, and must not get the clients of another application.
   */
  conflictAt(target: Address, asker: ProxiedApplication | null): string | null {
    const first = this.#running
      .values()
      .find(({ targets }) => targets.some((one) => numeric(one) === numeric(target)));
    if (first === undefined || first === asker) return null;
    const [volume] = first.volumes;
    const user =
      volume === undefined ? 'the application of quorlite run' : `a command on ${volume}`;
    return `${user} has the target ${target} on this machine. Give each application its own port`;
  }

  /** Asks a node to connect to its instance. Returns null if that node is not connected. */
  open(peer: NodeId, { volumes }: ProxiedApplication, request: ProxyRequest): PeerStream | null {
    const target = qualifiedTarget(request.target, volumes[0] ?? null);
    return this.#streams.open(peer, { ...request, target });
  }

  #onOpen(stream: PeerStream, request: ProxyRequest, from: NodeId): void {
    if (!this.#parts.isMember(from)) return stream.reset(`${from} is no member`);
    // The proxy of an earlier command on the same volume may still be there.
    for (const application of [...this.#running, ...this.#applications]) {
      const target = findTarget(application, request.target);
      if (target !== undefined) return application.onOpen(stream, { ...request, target });
    }
    stream.reset(
      `it has no --proxy with the target ${request.target}. Give all nodes the same targets`,
    );
  }
}

function findTarget({ volumes, targets }: ProxiedApplication, asked: string): Address | undefined {
  const names = volumes.length === 0 ? [null] : volumes;
  return targets.find((target) => names.some((name) => qualifiedTarget(target, name) === asked));
}

function numeric(target: Address): Address {
  return target.replace(/^localhost:/, '127.0.0.1:');
}

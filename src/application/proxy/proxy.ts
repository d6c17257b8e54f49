/**
 * Passes the connections of clients to the active instance of the application, here or on another
 * node.
 *
 * - No byte of a client is read before an instance has accepted its connection. So a connection can
 *   wait and be tried again, and no request arrives twice.
 * - A node connects only to its own targets, and never passes another node's connection on.
 * - A connection belongs to one instance, has the hold of that instance, and ends soon after it.
 */

import { must } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Address, NodeId } from '../../base/pure/ids.ts';
import { LogLimit } from '../../base/pure/logger.ts';
import { Scope, type ScopePorts } from '../../base/system/scope.ts';
import { sleep, within } from '../../base/system/waiting.ts';
import type { Endpoint } from './endpoint.ts';
import type { ProxiedApplication, ProxyCounts, ProxyExchange } from './exchange.ts';
import type { PeerStream } from './peer-stream.ts';
import { type AnswerHold, NO_HOLD, splice, type SpliceSide } from './splice.ts';
import type { ProxyRequest } from './stream-codec.ts';
import { WaitingLine } from './waiting-line.ts';

/** The proxy of one application on one node. */
export interface ProxySettings {
  readonly targets: readonly Address[];
  /** Connects to a target on this machine. It must settle within a few seconds. */
  readonly connect: (request: ProxyRequest) => Promise<Endpoint>;
  /** How long a new connection waits for the application. */
  readonly waitMs: number;
  readonly waitingMax: number;
  /** Counts the connections of all the node's proxies: from clients or nodes, waiting or not. */
  readonly connectionsMax: number;
}

/** What the proxy needs of its node. */
export interface ProxyParts extends ScopePorts, Pick<ProxiedApplication, 'volumes'> {
  readonly exchange: ProxyExchange;
  /** Whether the instance on this node takes new connections. */
  readonly isServing: () => boolean;
  /** The node of the active instance, if that is another one. */
  readonly activePeer: () => NodeId | null;
}

interface LocalInstance {
  readonly hold: AnswerHold;
  readonly clients: Set<Endpoint>;
  /** Those that have got nothing since they connected, or last sent something. */
  readonly unanswered: Set<Endpoint>;
}

/** A connection to the application. `instance` is null if that runs on another node. */
interface Reached {
  readonly application: Endpoint;
  readonly instance: LocalInstance | null;
}

/**
 * How long connections may go on after their instance has ended, or their node was asked to stop.
 */
const LINGER_MS = 2000;

/** How long a stopping node lets its clients wait for the application on another node. */
const HANDOVER_MS = 10_000;

/** How often a wait looks whether it still makes sense. */
const LOOK_MS = 100;

/** A warning is repeated at most this often. */
const WARN_MS = 60_000;

/** The proxy of an application. Without settings, it has no targets. */
export class ApplicationProxy {
  /** Those of the whole node. */
  readonly counts: ProxyCounts;
  readonly #parts: ProxyParts;
  readonly #settings: ProxySettings | null;
  readonly #application: ProxiedApplication;
  readonly #lines = new Map<Address, WaitingLine>();
  readonly #clients = new Set<Endpoint>();
  readonly #scope: Scope;
  readonly #logLimit: LogLimit;
  /** The latest instance on this node. */
  #instance: LocalInstance | null = null;
  #waiting = 0;

  constructor(parts: ProxyParts, settings: ProxySettings | null) {
    this.#parts = parts;
    this.#settings = settings;
    this.counts = parts.exchange.counts;
    const scope = new Scope(parts);
    this.#scope = scope;
    this.#logLimit = new LogLimit(parts.clock, WARN_MS);
    this.#application = {
      volumes: parts.volumes,
      targets: settings?.targets ?? [],
      onOpen: (...open) => scope.spawn(this.#onOpen(...open)),
    };
    parts.exchange.add(this.#application);
    for (const target of this.#application.targets) this.#lines.set(target, new WaitingLine(scope));
  }

  /**
   * Resets the connections of this node's previous instance. Call it before the next can change
   * anything: a target may outlive its instance, and must not answer through the old hold.
   */
  retire(): void {
    resetAll(this.#instance?.clients ?? []);
    this.#instance = null;
    this.#parts.exchange.onExit(this.#application);
  }

  /** An instance has started on this node. */
  follow(exited: Promise<unknown>, hold: AnswerHold): void {
    const { exchange } = this.#parts;
    const instance = { hold, clients: new Set<Endpoint>(), unanswered: new Set<Endpoint>() };
    const linger = (): void => {
      if (instance === this.#instance) exchange.onExit(this.#application);
      if (instance.clients.size === 0) return;
      this.#scope.after(LINGER_MS, () => resetAll(instance.clients)).unref?.();
    };
    this.#instance = instance;
    exchange.onStart(this.#application);
    exited.then(linger, linger);
  }

  /** Serves a client of this node. Resolves when its connection has closed. */
  async accept(client: Endpoint, request: ProxyRequest): Promise<void> {
    const refusal = this.#findRefusal();
    if (refusal !== null) {
      this.#giveUp('refused', refusal);
      return client.reset();
    }
    await this.#counting(client, async () => {
      const reached = await this.#reach(request);
      if (reached === null) return client.reset();
      this.counts.outcomes[reached.instance === null ? 'forwarded' : 'local']++;
      await this.#splice(client, reached);
    });
  }

  /**
   * Gives an instance that gets no more connections a moment to answer. At its stop signal, a
   * server drops the connections that it has not read yet.
   */
  async settle(): Promise<void> {
    await this.#waitWhile(() => Boolean(this.#instance?.unanswered.size), LINGER_MS);
  }

  /** Gives the open connections a moment to end, and resets the rest. */
  async close(): Promise<void> {
    const waits = (): boolean => this.#waiting > 0;
    await this.#waitWhile(waits, LINGER_MS);
    await this.#waitWhile(() => waits() && this.#parts.activePeer() !== null, HANDOVER_MS);
    await this.#waitWhile(() => this.#clients.size > this.#waiting, LINGER_MS);
    this.#scope.stop();
    this.#parts.exchange.remove(this.#application);
    resetAll(this.#clients);
  }

  async #waitWhile(holds: () => boolean, timeoutMs: number): Promise<void> {
    const { clock } = this.#parts;
    const deadline = clock.now() + timeoutMs;
    while (holds() && clock.now() < deadline) await sleep(clock, LOOK_MS);
  }

  get #given(): ProxySettings {
    return must(this.#settings, () => 'This node has no proxy');
  }

  #findRefusal(): string | null {
    if (this.#scope.isStopped) return 'it is stopping';
    const { connectionsMax } = this.#given;
    if (this.counts.open < connectionsMax) return null;
    return `it has ${connectionsMax} connections, which is its limit`;
  }

  async #onOpen(stream: PeerStream, request: ProxyRequest): Promise<void> {
    const refusal = this.#findRefusal();
    if (refusal !== null) return stream.reset(refusal);
    await this.#counting(stream, async () => {
      const reached = await this.#tryHere(request);
      if (typeof reached === 'string') return stream.reset(reached);
      stream.send({ kind: 'opened' });
      await this.#splice(stream, reached);
    });
  }

  async #counting(client: Endpoint, serve: () => Promise<void>): Promise<void> {
    this.#clients.add(client);
    this.counts.open++;
    await serve();
    this.#clients.delete(client);
    this.counts.open--;
  }

  async #splice(client: Endpoint, { application, instance }: Reached): Promise<void> {
    const onSent = (side: SpliceSide, bytes: number): void => {
      this.counts.bytesFrom[side] += bytes;
      if (side === 'client') instance?.unanswered.add(client);
      else instance?.unanswered.delete(client);
    };
    const hold = instance?.hold ?? NO_HOLD;
    instance?.clients.add(client);
    instance?.unanswered.add(client);
    await splice({ client, application, hold, onSent, budget: this.#parts.exchange.budget });
    instance?.clients.delete(client);
    instance?.unanswered.delete(client);
  }

  /** Tries until an instance accepts. Returns null if a limit is reached first. */
  async #reach(request: ProxyRequest): Promise<Reached | null> {
    const { clock } = this.#parts;
    const { waitMs, waitingMax } = this.#given;
    const line = must(this.#lines.get(request.target), () => `No target ${request.target}`);
    const deadline = clock.now() + waitMs;
    let reached = await this.#try(request, deadline);
    if (typeof reached === 'string' && this.#waiting >= waitingMax)
      return this.#giveUp('refused', `${waitingMax} connections wait already: ${reached}`);
    this.#waiting++;
    this.counts.waiting++;
    while (typeof reached === 'string') {
      await line.wait(Math.max(0, deadline - clock.now()));
      if (this.#scope.isStopped || clock.now() >= deadline) break;
      reached = await this.#try(request, deadline);
    }
    this.#waiting--;
    this.counts.waiting--;
    if (typeof reached === 'string') return this.#giveUp('timeout', reached);
    // Each success lets two more try, so the line empties as fast as the application accepts.
    line.wake(2);
    return reached;
  }

  /** Each attempt returns a connection, or the reason why there is none. */
  async #try(request: ProxyRequest, deadline: number): Promise<Reached | string> {
    const { activePeer, clock, exchange } = this.#parts;
    const peer = activePeer();
    if (peer === null) return await this.#tryHere(request);
    const stream = exchange.open(peer, this.#application, request);
    if (stream === null) return `node ${peer} is not connected`;
    // A node that has fallen silent loses the application sooner than its connection.
    let failure = await within(clock, LOOK_MS, stream.opened);
    while (failure === undefined) {
      const isWanted = activePeer() === peer && clock.now() < deadline && !this.#scope.isStopped;
      if (!isWanted) stream.reset('it does not answer');
      failure = await within(clock, LOOK_MS, stream.opened);
    }
    return failure === null ? { application: stream, instance: null } : `node ${peer}: ${failure}`;
  }

  async #tryHere(request: ProxyRequest): Promise<Reached | string> {
    const { exchange, isServing } = this.#parts;
    const instance = this.#instance;
    if (instance === null || !isServing()) return 'the application is not serving';
    const conflict = exchange.conflictAt(request.target, this.#application);
    if (conflict !== null) return conflict;
    const application = await this.#given.connect(request).catch(messageOf);
    if (typeof application === 'string') return application;
    if (instance === this.#instance && isServing()) return { application, instance };
    application.reset();
    return 'the application has stopped';
  }

  #giveUp(outcome: 'timeout' | 'refused', reason: string): null {
    const { logger, volumes } = this.#parts;
    this.counts.outcomes[outcome]++;
    if (!this.#logLimit.allows(outcome)) return null;
    const fields = { outcome, reason, ...(volumes.length > 0 && { volumes: volumes.join() }) };
    logger.warn?.('The proxy cannot pass a connection to the application', fields);
    return null;
  }
}

function resetAll(endpoints: Iterable<Endpoint>): void {
  for (const endpoint of endpoints) endpoint.reset();
}

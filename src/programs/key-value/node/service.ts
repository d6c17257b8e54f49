import { QuorliteError } from '../../../base/pure/errors.ts';
import { idsOf } from '../../../replication/chain/layout.ts';
import type { OpenedNode } from '../../../replication/host/open-node.ts';
import type { Answer } from '../../../replication/peer/calls.ts';
import type { ReadOutcome } from '../../../replication/replica/outcome.ts';
import type { Replica } from '../../../replication/replica/replica.ts';
import { timeOfKey } from '../../../replication/standalone/kept-results.ts';
import type { Proposer } from '../../../replication/standalone/proposer.ts';
import { encodeJson } from '../formats.ts';
import { type Consistency, isStrong } from '../key-value.ts';
import { checkKey, checkSets, type Sets } from '../operations.ts';
import type { StoreState } from '../stores/state.ts';
import { type Catalog, isCoordinator } from './catalog.ts';
import { ATTEMPT_MS, type ChainStatus, parseError, type Request } from './protocol.ts';

/** The components that exist once the process has joined the cluster. */
export interface ServiceParts {
  readonly node: OpenedNode;
  readonly catalog: Catalog;
  /** The chain's replica on this process. */
  readonly replica: Replica;
  readonly proposer: Proposer;
  readonly state: StoreState;
}

/** Handles client requests. It tries each request once, and leaves retries to the client. */
export class Service {
  readonly #parts: ServiceParts;
  /** The local store contains all writes that were committed before this time. */
  #freshMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ServiceParts) {
    this.#parts = parts;
  }

  async answer(request: Request): Promise<Uint8Array> {
    switch (request.kind) {
      case 'transact':
        return await this.#transact(request.id, request.sets);
      case 'read':
      case 'page':
        if (request.key !== '') checkKey(request.key);
        await this.#catchUp(request.consistency ?? {});
        return this.#read(request.kind, request.key);
      case 'remove':
        return await this.#remove(request.node);
      case 'status':
        return encodeJson(this.#status());
      default:
        throw new QuorliteError('invalid-request', 'Cannot run the request: its "kind" is unknown');
    }
  }

  #transact(id: string, sets: Sets): Promise<Uint8Array> {
    const { node, proposer } = this.#parts;
    // Every chain member will execute this command. Validate it and copy only the known fields, so
    // that malformed input cannot reach the log.
    checkSets(sets);
    const command = encodeJson({
      compare: sets.compare.map(({ key, version }) => ({ key, version })),
      write: sets.write.map(({ kind, key, value }) => ({ kind, key, value })),
      read: sets.read,
    });
    if (typeof id !== 'string' || Number.isNaN(timeOfKey(id))) {
      throw new QuorliteError(
        'invalid-request',
        'Cannot write: the request id must have the form <milliseconds>-<random>',
      );
    }
    if (node.host.config.members.length > 0 && node.host.config.members.every(isCoordinator)) {
      throw new QuorliteError(
        'membership',
        'no nodes in the chain; start one with "quorlite craq node"',
      );
    }
    return answerOf((answer) => {
      proposer.propose({ key: id, command }, ATTEMPT_MS, (error, body) => {
        const head = 'the first node of the replication chain, which accepts all writes,';
        if (error?.startsWith('no-leader:') !== true) answer(error, body);
        else
          answer(`unavailable: Cannot write: ${head} is not available. ${this.#members()}`, body);
      });
    });
  }

  /**
   * Waits until the local store is recent enough for a read. Returns at once if the store is known
   * to meet the staleness limits in `consistency`. Otherwise waits until it has all writes that
   * were committed before this call.
   */
  async #catchUp(consistency: Consistency): Promise<void> {
    const { node, replica, catalog } = this.#parts;
    const { maxLag, maxStalenessMs = Infinity } = consistency;
    const refusal = (code: 'no-data' | 'unavailable', reason: string): QuorliteError =>
      new QuorliteError(
        code,
        `Cannot read from ${node.host.self.id}: ${reason}. ${this.#members()}`,
      );
    if (isCoordinator(node.host.self))
      throw refusal('no-data', 'the node is a coordinator, which stores no objects');
    const now = node.clock.now();
    const isWithin =
      now - this.#freshMs <= maxStalenessMs && (maxLag === undefined || replica.isWithin(maxLag));
    if (!isStrong(consistency) && isWithin && catalog.layout !== null && !replica.isOutside) return;
    const { kind } = await new Promise<ReadOutcome>(
      (done) => void replica.read(now + ATTEMPT_MS, done),
    );
    if (kind === 'outside')
      throw refusal('unavailable', 'the node is not in the replication chain');
    if (kind !== 'ready')
      throw refusal(
        'unavailable',
        'the node is catching up, or cannot reach the coordinator or the last node of the ' +
          'replication chain',
      );
    this.#freshMs = Math.max(this.#freshMs, now);
  }

  #read(kind: 'read' | 'page', key: string): Uint8Array {
    const { node, state } = this.#parts;
    try {
      return encodeJson(kind === 'read' ? state.get(key) : state.page(key));
    } catch (cause) {
      const error = QuorliteError.from(cause, 'disk');
      node.host.fail(error);
      throw error;
    }
  }

  #remove(id: string): Promise<Uint8Array> {
    const { order } = this.#status();
    if (order.length === 1 && order[0] === id) {
      throw new QuorliteError(
        'membership',
        `Cannot remove ${id}: it is the only node with a full copy of the data. Add a node first`,
      );
    }
    const { requests } = this.#parts.node.host;
    return answerOf((answer) => {
      requests.remove(id, 4 * ATTEMPT_MS, (error) => answer(error, encodeJson(null)));
    });
  }

  #status(): ChainStatus {
    const { node, catalog } = this.#parts;
    const { epoch = 0, order = [], joining = [] } = catalog.layout ?? {};
    return { cluster: node.host.cluster, epoch, order: idsOf(order), joining: idsOf(joining) };
  }

  #members(): string {
    return `The chain contains ${this.#status().order.join(', ') || 'no nodes'}`;
  }
}

function answerOf(start: (answer: Answer) => void): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    start((error, body) => (error === null ? resolve(body) : reject(parseError(error))));
  });
}

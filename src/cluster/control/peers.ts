import { decodeText, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { decodeError, encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { rpcOver } from '../../replication/peer/rpc.ts';
import type { DatabaseNode } from '../local/database-node.ts';
import { cancelled } from './staging.ts';

/** How long a question may take, and what cancels it. */
export interface Patience {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/**
 * Call it before answering a question that needs the disk. While that is sick, the asker gets the
 * error of a node that is down, and so asks another. @throws {QuorliteError} `unavailable`
 */
export function refuseIfSick({ opened }: DatabaseNode): void {
  const { problem } = opened.disks;
  if (problem !== null) throw new QuorliteError('unavailable', problem);
}

/** Lets a node ask the others for history that it lacks. A question `Q` travels as JSON. */
export class Peers<Q> {
  readonly #node: DatabaseNode;
  readonly #topic: number;

  /** Answers the other nodes with `answer` from now on. Its signal says that one has given up. */
  constructor(
    node: DatabaseNode,
    topic: number,
    answer: (question: Q, signal: AbortSignal, from: NodeId) => Promise<Uint8Array>,
  ) {
    [this.#node, this.#topic] = [node, topic];
    node.opened.calls.handle(CLUSTER_GROUP, topic, (from, body, respond) => {
      const asking = new AbortController();
      Promise.resolve(decodeText(body))
        .then((text) => answer(JSON.parse(text) as Q, asking.signal, from))
        .then(
          (result) => respond(null, result),
          (error: unknown) => respond(encodeError(QuorliteError.from(error, 'disk')), NO_BYTES),
        );
      return () => asking.abort(cancelled());
    });
  }

  /** The other nodes that have data. */
  get others(): NodeId[] {
    const { members, id: self } = this.#node;
    return members.filter(({ id, role }) => id !== self && role !== 'witness').map(({ id }) => id);
  }

  /** @throws {QuorliteError} the node's own error; `unavailable`; `unknown-outcome` */
  async ask(to: NodeId, question: Q, { timeoutMs, signal }: Patience): Promise<Uint8Array> {
    signal?.throwIfAborted();
    const body = encodeText(JSON.stringify(question));
    const rpc = rpcOver(this.#node.opened.calls, CLUSTER_GROUP);
    return new Promise((resolve, reject) => {
      const cancel = rpc.ask({ to, topic: this.#topic, body, timeoutMs }, (reply) => {
        signal?.removeEventListener('abort', cancel);
        if (reply.kind !== 'answered') {
          const code = reply.kind === 'lost' ? 'unknown-outcome' : 'unavailable';
          reject(new QuorliteError(code, `${to} does not answer (${reply.reason})`));
        } else if (reply.error === null) resolve(reply.body);
        else reject(decodeError(reply.error, 'unavailable'));
      });
      signal?.addEventListener('abort', cancel);
    });
  }
}

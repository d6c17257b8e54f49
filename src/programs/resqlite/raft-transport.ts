/**
 * Sends votes, log entries and heartbeats as the gRPC calls `RequestVote` and `AppendEntries`. The
 * peer connections still admit nodes, and carry snapshots and changes of membership. A call
 * counts only while its two nodes are connected, so it is subject to the checks of their handshake.
 *
 * Raft tolerates lost and reordered messages, and a reply says itself what it acknowledges. So a
 * failed call needs no handling, and a reply may travel as the response to any call of its kind.
 */

import {
  Client,
  credentials,
  Metadata,
  type sendUnaryData,
  type ServerUnaryCall,
  status,
} from '@grpc/grpc-js';

import { loadService } from '../../base/net/proto.ts';
import { must } from '../../base/pure/assert.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { payloadBytesMax } from '../../replication/peer/codec.ts';
import type { TcpOptions } from '../../replication/peer/tcp.ts';
import type { Packet, TransportEvents } from '../../replication/peer/transport.ts';
import {
  type Http2Clients,
  SharedTransport,
} from '../../replication/standalone/shared-transport.ts';
import { RAFT_SERVICE } from '../../server/grpc/resqlite.ts';
import { NODES_METADATA } from './protocol.ts';
import {
  METHODS,
  type Question,
  questionOf,
  type Reply,
  replyOf,
  requestOf,
  responseOf,
  type Wire,
} from './raft-messages.ts';

/** Larger appends use the peer connection, because a gRPC message has at most 4 MiB. */
const CALL_BYTES_MAX = 3_145_728;

/** How long a call waits for its reply. A later reply uses the peer connection. */
const CALL_MS = 5000;

const CHANNEL = { 'grpc.use_local_subchannel_pool': 1, 'grpc.enable_http_proxy': 0 };

/** A connected node. */
interface Peer {
  /** The value of `NODES_METADATA` in its calls to this node. */
  readonly nodes: string;
  readonly metadata: Metadata;
  readonly client: Client;
  /** Its unanswered calls, oldest first, by the kind of reply that they await. */
  readonly waiting: Record<Reply['kind'], Set<sendUnaryData<Wire>>>;
}

/** The transport of `quorlite resqlite`. */
export class RaftTransport extends SharedTransport {
  readonly #service = loadService(RAFT_SERVICE);
  readonly #peers = new Map<NodeId, Peer>();
  readonly #self: TcpOptions['hello'];
  #id: NodeId;
  #events: TransportEvents | null = null;

  constructor(options: TcpOptions, clients: Http2Clients) {
    super(options, clients);
    this.#self = options.hello;
    this.#id = options.hello.id;
  }

  override setHello(hello: TcpOptions['hello']): void {
    this.#id = hello.id;
    super.setHello(hello);
  }

  override start(events: TransportEvents): Promise<void> {
    this.#events = events;
    return super.start({
      onPacket: (from, packet) => events.onPacket(from, packet),
      admit: (peer) => events.admit(peer),
      onRefused: (address, reason) => events.onRefused(address, reason),
      onConnected: (hello) => {
        const [own, other] = [this.#self.incarnation, hello.incarnation];
        this.#forget(hello.id);
        this.#peers.set(hello.id, {
          nodes: `${other} ${own}`,
          metadata: Metadata.fromHttp2Headers({ [NODES_METADATA]: `${own} ${other}` }),
          client: new Client(hello.peerAddress, credentials.createInsecure(), CHANNEL),
          waiting: {
            'append-reply': new Set(),
            'heartbeat-reply': new Set(),
            'vote-reply': new Set(),
            'pre-vote-reply': new Set(),
          },
        });
        events.onConnected(hello);
      },
      onDisconnected: (id) => {
        this.#forget(id);
        events.onDisconnected(id);
      },
    });
  }

  override send(to: NodeId, packet: Packet): boolean {
    const peer = this.#peers.get(to);
    if (peer === undefined || packet.kind !== 'raft') return super.send(to, packet);
    const { message } = packet;
    if (Object.hasOwn(METHODS, message.kind)) {
      if (payloadBytesMax(packet) > CALL_BYTES_MAX) return super.send(to, packet);
      this.#call(peer, message as Question);
      return true;
    }
    if (!Object.hasOwn(peer.waiting, message.kind)) return super.send(to, packet);
    const waiting = peer.waiting[(message as Reply).kind];
    const [answer] = waiting;
    if (answer === undefined) return super.send(to, packet);
    waiting.delete(answer);
    answer(null, responseOf(message as Reply));
    return true;
  }

  override close(): Promise<void> {
    for (const id of this.#peers.keys()) this.#forget(id);
    return super.close();
  }

  /** Handles a call of `RequestVote` or `AppendEntries`. */
  onCall(call: ServerUnaryCall<Wire, Wire>, answer: sendUnaryData<Wire>): void {
    let message: Question;
    try {
      message = questionOf(call.request, this.#id);
    } catch (error) {
      answer({ code: status.INVALID_ARGUMENT, details: messageOf(error) });
      return;
    }
    const peer = this.#peers.get(message.from);
    if (peer === undefined || call.metadata.get(NODES_METADATA)[0] !== peer.nodes) {
      const details = 'only the nodes of this cluster may call this method: use ClientCommand';
      answer({ code: status.PERMISSION_DENIED, details });
      return;
    }
    if (call.cancelled) return;
    const waiting = peer.waiting[`${message.kind}-reply`];
    waiting.add(answer);
    call.once('cancelled', () => waiting.delete(answer));
    this.#events?.onPacket(message.from, { kind: 'raft', group: CLUSTER_GROUP, message });
  }

  #call(peer: Peer, question: Question): void {
    const name = METHODS[question.kind];
    const method = must(this.#service[name], () => `The service Raft has no method ${name}`);
    const { to } = question;
    peer.client.makeUnaryRequest<Wire, Wire>(
      method.path,
      method.requestSerialize,
      (bytes) => method.responseDeserialize(bytes) as Wire,
      requestOf(question),
      peer.metadata,
      { deadline: Date.now() + CALL_MS },
      (_error, response) => {
        if (this.#peers.get(to) !== peer) return;
        if (response?.['responseStatus'] === status.OK) this.#onResponse(response, question);
      },
    );
  }

  #onResponse(response: Wire, question: Question): void {
    let message: Reply;
    try {
      message = replyOf(response, question);
    } catch (error) {
      this.disconnect(question.to, messageOf(error));
      return;
    }
    this.#events?.onPacket(question.to, { kind: 'raft', group: CLUSTER_GROUP, message });
  }

  #forget(id: NodeId): void {
    const peer = this.#peers.get(id);
    this.#peers.delete(id);
    peer?.client.close();
    for (const waiting of Object.values(peer?.waiting ?? {}))
      for (const answer of waiting) answer(null, { responseStatus: status.UNAVAILABLE });
  }
}

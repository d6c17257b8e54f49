import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { AGREED_MS, type Comparison } from './agreement.ts';

/** A slower answer says too little about the time at which it was given. */
const ANSWER_MS = AGREED_MS / 2;

/** A reading counts this long, also if its node is gone. Monotonic clocks drift apart slowly. */
const VALID_MS = 3_600_000;

/** A peer's times, each minus this node's monotonic time. So no jump of this node affects them. */
interface Sample {
  readonly ownMs: number;
  /** The time for which the peer has counted a majority, or null. */
  readonly agreedMs: number | null;
  readonly takenAt: number;
}

/** Asks the voters for their clocks, and tells other nodes this one's. */
export class PeerClocks {
  readonly #node: OpenedNode;
  readonly #onSample: () => void;
  readonly #samples = new Map<NodeId, Sample>();

  /** `agreedMs` returns the time for which this node has counted a majority, or null. */
  constructor(node: OpenedNode, agreedMs: () => number | null, onSample: () => void) {
    this.#node = node;
    this.#onSample = onSample;
    node.calls.handle(CLUSTER_GROUP, TOPIC.clock, (_from, _body, answer) => {
      const times = [node.clock.calendar(), agreedMs() ?? 0].map((ms) =>
        Math.max(0, Math.floor(ms)),
      );
      answer(null, times.reduce((writer, ms) => writer.u53(ms), new ByteWriter(16)).view());
    });
  }

  /** Asks the voters whose reading is older than `ageMs`. */
  ask(ageMs: number): void {
    const { clock, calls, host } = this.#node;
    const { voters } = host.config;
    const question = {
      group: CLUSTER_GROUP,
      topic: TOPIC.clock,
      body: NO_BYTES,
      timeoutMs: ANSWER_MS,
    };
    const askedAt = clock.now();
    for (const id of this.#samples.keys()) if (!voters.includes(id)) this.#samples.delete(id);
    for (const id of voters) {
      const takenAt = this.#samples.get(id)?.takenAt ?? -Infinity;
      if (id === host.self.id || askedAt - takenAt < ageMs) continue;
      calls.call(id, question, (result) => result.ok && this.#take(id, result.body, askedAt));
    }
  }

  /** Compares the readings with this node's clock, which is `aheadMs` ahead of `now`. */
  compare(aheadMs: number): Comparison {
    const { clock, host } = this.#node;
    const { voters } = host.config;
    const samples = voters
      .flatMap((id) => this.#samples.get(id) ?? [])
      .filter(({ takenAt }) => clock.now() - takenAt < VALID_MS)
      .sort((a, b) => b.takenAt - a.takenAt);
    const others = samples.map(({ ownMs }) => ownMs - aheadMs);
    return {
      offsetsMs: voters.includes(host.self.id) ? [0, ...others] : others,
      voters: voters.length,
      reportedMs: samples.flatMap(({ agreedMs }) => (agreedMs === null ? [] : agreedMs - aheadMs)),
    };
  }

  #take(id: NodeId, body: Uint8Array, askedAt: number): void {
    const now = this.#node.clock.now();
    const reader = new ByteReader(body);
    const ownMs = reader.u53();
    const agreedMs = reader.u53();
    // This process may have been paused, and so have missed the timeout.
    if (reader.failed || now - askedAt > ANSWER_MS) return;
    const takenAt = (askedAt + now) / 2;
    const agreed = agreedMs === 0 ? null : agreedMs - takenAt;
    this.#samples.set(id, { ownMs: ownMs - takenAt, agreedMs: agreed, takenAt });
    this.#onSample();
  }
}

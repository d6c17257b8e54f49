/**
 * The followers' end of the beats; see `sender.ts`. Each beat repeats every standing heartbeat. A
 * quiet follower gets it through the link's pulse. Any other gets it as a message, and the reply
 * lists its group as unconfirmed.
 */

import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Heartbeat, HeartbeatReply } from '../../raft/message.ts';
import type { Pulse } from '../../raft/state.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { BeatPort } from './port.ts';
import {
  type Beat,
  type BeatItem,
  type Confirmation,
  encodeBeatReply,
  ITEMS_MAX,
  type ReplyItem,
  UNCONFIRMED_MAX,
} from './wire.ts';

/** The state of one run of notes without a gap. */
interface Link {
  readonly peer: NodeId;
  readonly pulse: Pulse;
  readonly since: number;
  sequence: number;
  /** The standing heartbeats of the quiet followers. */
  readonly quiet: Map<Replica, BeatItem>;
  /** The other heartbeats that the next beat carries or repeats. */
  readonly due: Map<GroupId, BeatItem>;
}

/** A reply that waits for the end of the turn. */
interface PendingReply {
  confirmation: Confirmation | null;
  readonly items: ReplyItem[];
}

/** Answers beats. After `onBeat`, let the replicas send, and then call `flush`. */
export class BeatReceiver {
  readonly #port: BeatPort;
  readonly #links = new Map<NodeId, Link>();
  readonly #replies = new Map<NodeId, PendingReply>();

  constructor(port: BeatPort) {
    this.#port = port;
  }

  /** When `tick` must next be called. */
  get dueMs(): number {
    let heardMs = Infinity;
    for (const { quiet, pulse } of this.#links.values())
      if (quiet.size > 0) heardMs = Math.min(heardMs, pulse.heardMs);
    return heardMs + this.#port.silenceMs;
  }

  /** Lets the followers of a silent node run their election timers. */
  tick(now: number): void {
    for (const link of this.#links.values())
      if (now >= link.pulse.heardMs + this.#port.silenceMs) this.#endAll(link);
  }

  /** Drops what `peer` has said so far, because its connection has changed or a note is lost. */
  forget(peer: NodeId): void {
    const link = this.#links.get(peer);
    if (link !== undefined) this.#endAll(link);
    this.#links.delete(peer);
    this.#replies.delete(peer);
  }

  onBeat(from: NodeId, { sequence, sentAtMs, isLast, items }: Beat): void {
    const link = this.#linkAt(from, sequence);
    for (const item of items) {
      const replica = this.#port.replica(item.group);
      if (replica !== undefined && link.quiet.has(replica)) this.#port.endQuiet(replica);
      if (item.kind === 'ended') link.due.delete(item.group);
      else link.due.set(item.group, item);
    }
    if (!isLast) return;
    link.pulse.heardMs = this.#port.clock.now();
    link.pulse.sentAtMs = sentAtMs;
    const reply = this.#replies.get(from) ?? { confirmation: null, items: [] };
    this.#replies.set(from, reply);
    for (const item of link.due.values()) this.#onHeartbeat(link, item, reply);
    const unconfirmed = [...link.due.keys()];
    const fits = unconfirmed.length <= UNCONFIRMED_MAX;
    reply.confirmation = fits ? { since: link.since, sentAtMs, unconfirmed } : null;
  }

  /** Adds a group's reply to that of a beat. Returns false if the caller must send it. */
  take(group: GroupId, message: HeartbeatReply): boolean {
    const reply = this.#replies.get(message.to);
    if (reply === undefined) return false;
    const { term, recovering, fit, readSequence, sentAtMs } = message;
    reply.items.push({ group, term, recovering, fit, readSequence, sentAtMs });
    return true;
  }

  /** Sends the pending replies. */
  flush(): void {
    if (this.#replies.size === 0) return;
    for (const [peer, { confirmation, items: rest }] of this.#replies) {
      do {
        const items = rest.splice(0, ITEMS_MAX);
        const reply = { confirmation: rest.length === 0 ? confirmation : null, items };
        this.#port.send(peer, TOPIC.beatReply, encodeBeatReply(reply));
      } while (rest.length > 0);
    }
    this.#replies.clear();
  }

  onQuietEnded(replica: Replica): void {
    for (const { quiet, due } of this.#links.values()) {
      const item = quiet.get(replica);
      if (item === undefined) continue;
      quiet.delete(replica);
      due.set(item.group, item);
    }
  }

  /** Returns the link that the note `sequence` continues, or else a new one. */
  #linkAt(peer: NodeId, sequence: number): Link {
    const known = this.#links.get(peer);
    if (known?.sequence === sequence - 1) {
      known.sequence = sequence;
      return known;
    }
    this.forget(peer);
    const pulse = { heardMs: -Infinity, sentAtMs: -Infinity };
    const link: Link = { peer, pulse, since: sequence, sequence, quiet: new Map(), due: new Map() };
    this.#links.set(peer, link);
    return link;
  }

  #onHeartbeat(link: Link, item: BeatItem, reply: PendingReply): void {
    const { group, term, commit, readSequence, fit } = item;
    const { peer: from, pulse } = link;
    const { sentAtMs } = pulse;
    const to = this.#port.self;
    const beat: Heartbeat = { kind: 'heartbeat', from, to, term, commit, readSequence, sentAtMs };
    const replica = this.#port.replica(group);
    if (item.kind === 'once') {
      link.due.delete(group);
      this.#port.deliver(group, beat);
    } else if (replica?.mayBeQuiet === true && replica.raft.isRepeatedHeartbeat(beat, fit)) {
      link.due.delete(group);
      link.quiet.set(replica, item);
      this.#port.beginQuiet(replica, { kind: 'follower', pulse });
      // The leader's quiet may end before the confirmation arrives, which then no longer counts.
      reply.items.push({ group, term, recovering: false, fit, readSequence, sentAtMs });
    } else this.#port.deliver(group, beat);
  }

  #endAll({ quiet }: Link): void {
    for (const replica of quiet.keys()) this.#port.endQuiet(replica);
  }
}

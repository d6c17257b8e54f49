/**
 * A sleeping group sends no heartbeats, so nothing tells a member that it has missed entries. Each
 * node therefore asks the others where their logs end, and notes the groups in which it is behind.
 * After the first answer on a connection, the others leave out the groups that have slept since.
 */

import { ByteReader, ByteWriter } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Calls } from '../../peer/calls.ts';
import { isUpToDate } from '../../raft/election.ts';
import type { Position } from '../../raft/entry.ts';
import { TOPIC } from '../../replica/topics.ts';
import { hasLargeBookkeeping, hasTooMuchBookkeeping } from './bookkeeping.ts';
import {
  type AwakeLimits,
  type HostedGroup,
  type HostedGroups,
  isLagging,
  isLedInUse,
  logEndOf,
} from './hosted-group.ts';

/** How long a node waits for the answer of another. */
const ANSWER_MS = 5000;

/** A node that has not asked for this many closed groups is told of all. */
const CLOSED_MAX = 20_000;

/** The bits of the byte that ends an answer, unless it would be 0. */
const CROWDED = 1;
const TOO_MUCH_BOOKKEEPING = 2;

/** A node's answer to `TOPIC.logEnds`. */
export interface Ends {
  /** The number of groups in use that the node leads. */
  readonly led: number;
  readonly ends: readonly (readonly [GroupId, Position])[];
  /** What the next question on this connection may carry. */
  readonly mark: number;
  /** Set if the node has too many groups in memory. */
  readonly isCrowded?: true;
  /** Set if those groups have too many replies and digests. */
  readonly hasTooMuchBookkeeping?: true;
}

type Crowding = Pick<Ends, 'isCrowded' | 'hasTooMuchBookkeeping'>;

/** What `Survey` needs from the owner of the groups. */
export interface SurveyPort extends AwakeLimits {
  readonly clock: Clock;
  readonly calls: Calls;
  /** A group that is always open, to which the calls are addressed. */
  readonly channel: GroupId;
  /** Notes the end of a log that this node does not have. Returns false for an unknown group. */
  onElsewhere(group: GroupId, end: Position): boolean;
}

/** What a survey has learnt about the other nodes. */
export interface Surveyed {
  /** For each node that answered, the number of groups in use that it leads. */
  readonly led: ReadonlyMap<NodeId, number>;
  /** The nodes that did not answer. */
  readonly silent: ReadonlySet<NodeId>;
}

/** Compares the ends of this node's Raft logs with those of the other nodes. */
export class Survey {
  /** Which of its limits each node was beyond when it was last asked. */
  readonly #crowding = new Map<NodeId, Crowding>();
  readonly #groups: HostedGroups;
  readonly #port: SurveyPort;
  readonly #onLagging: (hosted: HostedGroup) => void;
  /** The groups that were added or went to sleep last. `#firstMark` counts those before them. */
  readonly #closed: GroupId[] = [];
  #firstMark = 1;
  /** For each connection, the mark up to which this node knows the other's groups. */
  readonly #marks = new Map<NodeId, { mark: number }>();

  constructor(groups: HostedGroups, port: SurveyPort, onLagging: (hosted: HostedGroup) => void) {
    this.#groups = groups;
    this.#port = port;
    this.#onLagging = onLagging;
    port.calls.handle(port.channel, TOPIC.logEnds, (_from, body, answer) => {
      answer(null, encodeEnds(this.#own(new ByteReader(body).varint())));
    });
  }

  /** Call it when a group gets a log with which it sleeps. */
  onClosed(group: GroupId): void {
    if (this.#closed.push(group) <= CLOSED_MAX) return;
    this.#firstMark += this.#closed.splice(0, CLOSED_MAX / 2).length;
  }

  /** A new connection may be to another process, with other marks. */
  onConnected(peer: NodeId): void {
    this.#marks.delete(peer);
  }

  /** Whether the group's sleep would bring another node closer to its limits. */
  crowds(hosted: HostedGroup, peer: NodeId): boolean {
    const crowding = this.#crowding.get(peer);
    if (crowding?.isCrowded === true) return true;
    return crowding?.hasTooMuchBookkeeping === true && hasLargeBookkeeping(hosted);
  }

  /** Asks `peers`, and raises `goal` of the groups that lag. Then calls `done`. */
  run(peers: readonly NodeId[], done: (surveyed: Surveyed) => void): void {
    const { calls, channel: group } = this.#port;
    const [led, silent] = [new Map<NodeId, number>(), new Set<NodeId>()];
    let missing = peers.length;
    if (missing === 0) done({ led, silent });
    for (const peer of peers) {
      const known = this.#marks.get(peer) ?? { mark: 0 };
      this.#marks.set(peer, known);
      const body = new ByteWriter(8).varint(known.mark).view();
      calls.call(peer, { group, topic: TOPIC.logEnds, body, timeoutMs: ANSWER_MS }, (result) => {
        const theirs = result.ok ? decodeEnds(result.body) : null;
        this.#crowding.delete(peer);
        if (theirs !== null) {
          this.#crowding.set(peer, crowdingOf(bitsOf(theirs)));
          led.set(peer, theirs.led);
          if (this.#compare(theirs)) known.mark = theirs.mark;
        }
        // A node that has not joined yet refuses the question, which shows that it runs.
        if (!result.ok && result.code !== 'refused') silent.add(peer);
        if (--missing === 0) done({ led, silent });
      });
    }
  }

  #own(since: number): Ends {
    const { all, awake } = this.#groups;
    const mark = this.#firstMark + this.#closed.length;
    const isKnown = since >= this.#firstMark && since <= mark;
    const closed = isKnown ? this.#closed.slice(since - this.#firstMark) : all.keys();
    const ends: [GroupId, Position][] = [];
    for (const group of new Set([...closed, ...awake.values().map(({ plan }) => plan.group)])) {
      const hosted = all.get(group);
      const end = hosted === undefined ? null : logEndOf(hosted);
      if (end !== null && end.index > 0) ends.push([group, end]);
    }
    const led = [...awake].filter(isLedInUse).length;
    const { awakeMax, bookkeepingBytesMax } = this.#port;
    return {
      led,
      ends,
      mark,
      ...(awake.size > awakeMax && { isCrowded: true }),
      ...(hasTooMuchBookkeeping(awake, bookkeepingBytesMax) && { hasTooMuchBookkeeping: true }),
    };
  }

  /** Returns false if a group is not known here yet, so that it must be mentioned again. */
  #compare({ ends }: Ends): boolean {
    let knowsAll = true;
    for (const [group, theirs] of ends) {
      const hosted = this.#groups.all.get(group);
      if (hosted === undefined) {
        if (!this.#port.onElsewhere(group, theirs)) knowsAll = false;
        continue;
      }
      if (!isUpToDate(hosted.goal, theirs)) {
        if (!isLagging(hosted)) hosted.lagsSince = this.#port.clock.now();
        hosted.goal = theirs;
      }
      if (isLagging(hosted)) this.#onLagging(hosted);
    }
    return knowsAll;
  }
}

/** Encodes the answer to `TOPIC.logEnds`. */
export function encodeEnds({ led, ends, mark, ...crowding }: Ends): Uint8Array {
  const bits = bitsOf(crowding);
  const writer = new ByteWriter(8 + 8 * ends.length).varint(led).varint(ends.length);
  for (const [group, { index, term }] of ends) writer.varint(group).varint(index).varint(term);
  writer.varint(mark);
  if (bits !== 0) writer.u8(bits);
  return writer.view();
}

/** Decodes the answer to `TOPIC.logEnds`, or returns null. Further bytes are ignored. */
export function decodeEnds(bytes: Uint8Array): Ends | null {
  const reader = new ByteReader(bytes);
  const led = reader.varint();
  const ends: [GroupId, Position][] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--)
    ends.push([reader.varint(), { index: reader.varint(), term: reader.varint() }]);
  const mark = reader.varint();
  const bits = reader.left > 0 ? reader.u8() : 0;
  return reader.failed ? null : { led, ends, mark, ...crowdingOf(bits) };
}

function bitsOf(crowding: Crowding): number {
  const forCount = crowding.isCrowded ? CROWDED : 0;
  return forCount | (crowding.hasTooMuchBookkeeping ? TOO_MUCH_BOOKKEEPING : 0);
}

function crowdingOf(bits: number): Crowding {
  return {
    ...((bits & CROWDED) !== 0 && { isCrowded: true }),
    ...((bits & TOO_MUCH_BOOKKEEPING) !== 0 && { hasTooMuchBookkeeping: true }),
  };
}

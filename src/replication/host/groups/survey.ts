/**
 * A sleeping group sends no heartbeats, so nothing tells a member that it has missed entries. Each
 * node therefore asks the others where their logs end, and notes the groups in which it is behind.
 */

import { ByteReader, ByteWriter, NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Calls } from '../../peer/calls.ts';
import { isUpToDate } from '../../raft/election.ts';
import type { Position } from '../../raft/entry.ts';
import { TOPIC } from '../../replica/topics.ts';
import { type HostedGroup, isLagging, isLedInUse, logEndOf } from './hosted-group.ts';

/** How long a node waits for the answer of another. */
const ANSWER_MS = 5000;

/** A node's answer to `TOPIC.logEnds`. */
export interface Ends {
  /** The number of groups in use that the node leads. */
  readonly led: number;
  readonly ends: readonly (readonly [GroupId, Position])[];
}

/** What `Survey` needs from the owner of the groups. */
export interface SurveyPort {
  readonly clock: Clock;
  readonly calls: Calls;
  /** A group that is always open, to which the calls are addressed. */
  readonly channel: GroupId;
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
  readonly #groups: ReadonlyMap<GroupId, HostedGroup>;
  readonly #port: SurveyPort;

  constructor(groups: ReadonlyMap<GroupId, HostedGroup>, port: SurveyPort) {
    this.#groups = groups;
    this.#port = port;
    port.calls.handle(port.channel, TOPIC.logEnds, (_from, _body, answer) => {
      answer(null, encodeEnds(this.#own()));
    });
  }

  /** Asks `peers`, and raises `goal` of the groups that lag. Then calls `done`. */
  run(peers: readonly NodeId[], done: (surveyed: Surveyed) => void): void {
    const { calls, channel: group } = this.#port;
    const question = { group, topic: TOPIC.logEnds, body: NO_BYTES, timeoutMs: ANSWER_MS };
    const [led, silent] = [new Map<NodeId, number>(), new Set<NodeId>()];
    let missing = peers.length;
    if (missing === 0) done({ led, silent });
    for (const peer of peers)
      calls.call(peer, question, (result) => {
        const theirs = result.ok ? decodeEnds(result.body) : null;
        if (theirs !== null) {
          led.set(peer, theirs.led);
          this.#compare(theirs);
        }
        // A node that has not joined yet refuses the question, which shows that it runs.
        if (!result.ok && result.code !== 'refused') silent.add(peer);
        if (--missing === 0) done({ led, silent });
      });
  }

  #own(): Ends {
    const ends: [GroupId, Position][] = [];
    let led = 0;
    for (const [group, hosted] of this.#groups) {
      const end = logEndOf(hosted);
      if (end !== null && end.index > 0) ends.push([group, end]);
      if (isLedInUse(hosted)) led++;
    }
    return { led, ends };
  }

  #compare({ ends }: Ends): void {
    for (const [group, theirs] of ends) {
      const hosted = this.#groups.get(group);
      if (hosted === undefined || isUpToDate(hosted.goal, theirs)) continue;
      if (!isLagging(hosted)) hosted.lagsSince = this.#port.clock.now();
      hosted.goal = theirs;
    }
  }
}

/** Encodes the answer to `TOPIC.logEnds`. docs/wire.md has the format. */
export function encodeEnds({ led, ends }: Ends): Uint8Array {
  const writer = new ByteWriter(8 + 8 * ends.length).varint(led).varint(ends.length);
  for (const [group, { index, term }] of ends) writer.varint(group).varint(index).varint(term);
  return writer.view();
}

/** Decodes the answer to `TOPIC.logEnds`, or returns null. Further bytes are ignored. */
export function decodeEnds(bytes: Uint8Array): Ends | null {
  const reader = new ByteReader(bytes);
  const led = reader.varint();
  const ends: [GroupId, Position][] = [];
  for (let left = reader.varint(); left > 0 && !reader.failed; left--)
    ends.push([reader.varint(), { index: reader.varint(), term: reader.varint() }]);
  return reader.failed ? null : { led, ends };
}

import { ByteReader, ByteWriter, NO_BYTES } from '../../../base/pure/bytes.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Calls } from '../../peer/calls.ts';
import { TOPIC } from '../../replica/topics.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';

const FORMAT = 1;

/** How many rounds a peer has for its sync. */
const ANSWER_ROUNDS = 20;

/** A peer counts as sick for this many rounds after it has last said so. */
const SICK_ROUNDS = 6;

/** What a node tells its peers about its own disk. */
export interface DiskReport {
  readonly isSick: boolean;
  readonly isStuck: boolean;
}

/** The dependencies of `PeerDisks`. */
export interface PeerDisksParts {
  readonly calls: Calls;
  readonly clock: Clock;
  readonly roundMs: number;
  /** Measures this node's disk for a peer; null if that fails. */
  readonly measure: (done: (ms: number | null) => void) => void;
}

/** Asks other nodes how long a sync takes them, and answers their questions. */
export class PeerDisks {
  readonly #parts: PeerDisksParts;
  /** The latest answers. Null for a peer that cannot measure. */
  readonly #answers = new Map<NodeId, number | null>();
  readonly #askedAt = new Map<NodeId, number>();
  readonly #reports = new Map<NodeId, DiskReport & { readonly untilMs: number }>();

  constructor(parts: PeerDisksParts) {
    const { calls, clock, roundMs, measure } = parts;
    this.#parts = parts;
    calls.handle(CLUSTER_GROUP, TOPIC.syncTime, (from, body, answer) => {
      const untilMs = clock.now() + SICK_ROUNDS * roundMs;
      this.#reports.set(from, { ...decodeDiskReport(body), untilMs });
      measure((ms) => {
        if (ms === null) answer('disk: Cannot measure the disk', NO_BYTES);
        else answer(null, encodeSyncTime(ms));
      });
    });
  }

  isSick(id: NodeId): boolean {
    const report = this.#reports.get(id);
    return report?.isSick === true && this.#parts.clock.now() < report.untilMs;
  }

  isStuck(id: NodeId): boolean {
    return this.isSick(id) && this.#reports.get(id)?.isStuck === true;
  }

  /** Asks a peer, unless it still owes an answer. The question tells it this node's verdict. */
  ask(id: NodeId, report: DiskReport): void {
    const { calls, clock, roundMs } = this.#parts;
    if (this.#askedAt.has(id)) return;
    this.#askedAt.set(id, clock.now());
    const body = encodeDiskReport(report);
    const timeoutMs = ANSWER_ROUNDS * roundMs;
    calls.call(id, { group: CLUSTER_GROUP, topic: TOPIC.syncTime, body, timeoutMs }, (result) => {
      this.#askedAt.delete(id);
      if (result.ok) this.#answers.set(id, decodeSyncTime(result.body));
      else this.#answers.set(id, result.code === 'refused' ? null : Infinity);
    });
  }

  /** Returns how long a sync takes a peer, or null if it cannot tell. Silence counts as slow. */
  syncMsOf(id: NodeId): number | null {
    const answer = this.#answers.get(id);
    if (answer === null) return null;
    const now = this.#parts.clock.now();
    return Math.max(answer ?? Infinity, now - (this.#askedAt.get(id) ?? now));
  }
}

/** Encodes the question of `TOPIC.syncTime`. */
export function encodeDiskReport({ isSick, isStuck }: DiskReport): Uint8Array {
  return Uint8Array.of(FORMAT, Number(isSick), Number(isStuck));
}

/** Decodes the question of `TOPIC.syncTime`. */
export function decodeDiskReport([format, sick, stuck]: Uint8Array): DiskReport {
  const isKnown = format === FORMAT;
  return { isSick: isKnown && sick === 1, isStuck: isKnown && stuck === 1 };
}

/** Encodes the answer to `TOPIC.syncTime`. */
export function encodeSyncTime(ms: number): Uint8Array {
  return new ByteWriter(16).u8(FORMAT).varint(Math.ceil(ms)).view();
}

/** Decodes the answer to `TOPIC.syncTime`, or returns null. Further bytes are ignored. */
export function decodeSyncTime(body: Uint8Array): number | null {
  const reader = new ByteReader(body);
  const format = reader.u8();
  const ms = reader.varint();
  return format === FORMAT && !reader.failed ? ms : null;
}

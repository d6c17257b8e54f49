import type { Op, OpResult } from './model.ts';

/** `write`, or the consistency level of a read. */
export type Level = 'write' | 'linearizable' | 'strong' | 'weak' | 'none';

/** One operation of one client, as the client saw it. */
export interface Record {
  readonly client: number;
  readonly op: Op;
  readonly level: Level;
  /** The node that received the request. */
  readonly node: number;
  readonly calledAt: number;
  /**
   * The operation must see every write that was acknowledged before this time. It is -Infinity for
   * a read that may return data of any age.
   */
  seesWritesBefore: number;
  /** When the response arrived. Infinity if the outcome is pending or unknown. */
  returnedAt: number;
  outcome: 'pending' | 'ok' | 'failed' | 'unknown';
  result: OpResult;
  /** The log index of a write, or the index of the state that a read saw. */
  index: number;
  /**
   * A retried write may be executed several times, and each execution gets a serial number. This is
   * the number of the execution whose result the client received. It is 0 for a read.
   */
  serial: number;
}

/** The record of all client operations in a run. */
export class History {
  readonly records: Record[] = [];
  /** The number of operations with each outcome. */
  readonly counts = { ok: 0, failed: 0, unknown: 0 };

  call(record: Pick<Record, 'client' | 'op' | 'level' | 'node' | 'calledAt'>): Record {
    const mayBeStale = record.level === 'none' || record.level === 'weak';
    const full: Record = {
      ...record,
      seesWritesBefore: mayBeStale ? -Infinity : record.calledAt,
      returnedAt: Infinity,
      outcome: 'pending',
      result: null,
      index: 0,
      serial: 0,
    };
    this.records.push(full);
    return full;
  }

  /** Records a successful response. */
  succeed(
    record: Record,
    answer: {
      readonly at: number;
      readonly result: OpResult;
      readonly index: number;
      readonly serial: number;
    },
  ): void {
    record.outcome = 'ok';
    record.returnedAt = answer.at;
    record.result = answer.result;
    record.index = answer.index;
    record.serial = answer.serial;
    this.counts.ok++;
  }

  /** Records a definite failure: the operation had no effect and never will. */
  fail(record: Record, at: number): void {
    record.outcome = 'failed';
    record.returnedAt = at;
    this.counts.failed++;
  }

  /** Records that the outcome of the operation is unknown. */
  lose(record: Record): void {
    record.outcome = 'unknown';
    this.counts.unknown++;
  }
}

/**
 * Checks the responses that clients received against the committed log. The logged operations are
 * replayed on a reference model, which must produce the same responses. Their order in the log must
 * also agree with their order in real time.
 *
 * This check is cheap, because every response says where in the log it belongs.
 * `linearizability.ts` is an independent check that does not use the log.
 */
import type { Index } from '../../src/replication/raft/entry.ts';
import type { GlobalLog } from './global-log.ts';
import type { History, Record } from './history.ts';
import { Model, type OpResult, sameResult } from './model.ts';
import { Violation } from './watch.ts';

/** The view of the committed log that the checkers need. */
export type ExecutedLog = Pick<GlobalLog, 'commit' | 'executedAt'>;

/** Checks a history against the log, and returns the final state. */
export function requireMatchesLog(history: History, log: ExecutedLog): Model {
  const answered = history.records.filter(({ outcome }) => outcome === 'ok');
  requireRealTime(answered, log);
  const reads = new Map<Index, Record[]>();
  const writes = new Map<number, Record>();
  for (const record of answered) {
    if (record.level === 'write') writes.set(record.serial, record);
    else reads.set(record.index, [...(reads.get(record.index) ?? []), record]);
  }
  const model = new Model();
  for (let index = 0; index <= log.commit; index++) {
    for (const { serial, op } of log.executedAt(index)) {
      const result = model.run(op);
      const record = writes.get(serial);
      if (record === undefined) continue;
      requireResult(record, index, result);
      writes.delete(serial);
    }
    for (const record of reads.get(index) ?? []) requireResult(record, index, model.run(record.op));
    reads.delete(index);
  }
  const [stray] = [...writes.values(), ...[...reads.values()].flat()];
  if (stray === undefined) return model;
  throw new Violation(
    'I10',
    `Log replay: client ${stray.client} received ${JSON.stringify(stray.result)} for ` +
      `${JSON.stringify(stray.op)} from a state that was never committed (response index ` +
      `${stray.index}, commit index ${log.commit})`,
  );
}

function requireResult(record: Record, index: Index, expected: OpResult): void {
  // A retried write runs only once, but its response reports the log index at the time of the
  // retry. That index can be higher than the index at which the write ran.
  const isRepeated = record.level === 'write' && record.index > index;
  if ((record.index === index || isRepeated) && sameResult(expected, record.result)) return;
  throw new Violation(
    'I10',
    `Log replay: client ${record.client} received ${JSON.stringify(record.result)} for ` +
      `${JSON.stringify(record.op)} at index ${record.index}, but replaying the log returns ` +
      `${JSON.stringify(expected)} at index ${index}`,
  );
}

/**
 * Checks real-time order: if operation A returned before operation B started, then B must not come
 * before A in the log. If B is a read that accepts stale data up to a given age, the rule applies
 * only if A is older than that.
 */
function requireRealTime(answered: readonly Record[], log: ExecutedLog): void {
  const strong = answered.filter(({ level }) => level !== 'none' && level !== 'weak');
  const calls = answered
    .filter(({ seesWritesBefore }) => seesWritesBefore > -Infinity)
    .sort((left, right) => left.seesWritesBefore - right.seesWritesBefore);
  const returns = [...strong].sort((left, right) => left.returnedAt - right.returnedAt);
  let highest: Record | null = null;
  let at = 0;
  for (const record of calls) {
    let next = returns[at];
    while (next !== undefined && next.returnedAt < record.seesWritesBefore) {
      if (highest === null || next.index > highest.index) highest = next;
      next = returns[++at];
    }
    if (highest === null) continue;
    // A write that changed nothing may have no entry of its own.
    const mustExceed = record.level === 'write' && record.result !== false;
    if (record.index > highest.index || (!mustExceed && record.index === highest.index)) continue;
    // A read may miss log entries that contain no client operation, because they do not change the
    // data. An example is the empty entry written when a replication chain is reconfigured.
    let { index } = record;
    while (
      record.level !== 'write' &&
      index < highest.index &&
      log.executedAt(index + 1).length === 0
    )
      index++;
    if (!mustExceed && index === highest.index) continue;
    throw new Violation(
      'I10',
      `Log replay: client ${record.client}'s ${record.op.kind} (${record.level}) called at time ` +
        `${record.calledAt.toFixed(2)} on n${record.node + 1} saw index ${record.index}, but ` +
        `client ${highest.client}'s ${highest.op.kind} had returned index ` +
        `${highest.index} at time ` +
        highest.returnedAt.toFixed(2),
    );
  }
}

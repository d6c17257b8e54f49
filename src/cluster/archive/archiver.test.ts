import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Archiver } from './archiver.ts';

/** The comparison with the archive is over, and no cluster has replaced this one. */
const WATCHES = {
  setBack: { isAwaited: false, onFailure: () => {} },
  takeovers: { check: () => Promise.resolve() },
};

/** Runs one turn of a leader, which fails. Returns the errors that it logs. */
async function errorsOfFailedTurn({ keepsLead }: { keepsLead: boolean }): Promise<string[]> {
  const errors: string[] = [];
  const stop = new AbortController();
  // The turn of a witness is the shortest: it only passes the lead on.
  const node = {
    isLeader: true,
    isWitness: true,
    opened: { calls: { handle: () => {} } },
  };
  const transferLeadership = async (): Promise<void> => {
    node.isLeader = keepsLead;
    stop.abort();
    throw new Error('timed out');
  };
  const logger = { error: (text: string) => errors.push(text) };
  const parts = { node, logger, agent: { isStopped: false }, clock: { now: () => 0 } };
  const archiver = new Archiver({ store: { place: 'file:///archive' } } as never);
  const scheduler = { parts, addQueue: () => ({}), reports: { sources: new Map() } };
  const catalog = { transferLeadership };
  await archiver.run({ ...WATCHES, scheduler, catalog } as never, stop.signal);
  return errors;
}

test('Archiver logs a failure only if its node is still the writer', async () => {
  assert.deepEqual(await errorsOfFailedTurn({ keepsLead: true }), ['Cannot write the archive']);
  assert.deepEqual(await errorsOfFailedTurn({ keepsLead: false }), []);
});

test('Archiver does not explain a lag with a failure of an earlier lead', async () => {
  const stop = new AbortController();
  const archiver = new Archiver({ store: { place: 'file:///archive' } } as never);
  const opened = { calls: { handle: () => {} } };
  const node = { isLeader: true, isWitness: true, members: [], opened };
  const errors: (string | null)[] = [];
  let nowMs = 0;
  // The first transfer fails, and the others succeed. Each pause returns the lead to the node.
  const transferLeadership = async (): Promise<void> => {
    nowMs += 5000;
    errors.push(archiver.status.error);
    if (errors.length === 1) throw new Error('timed out');
    if (errors.length === 3) stop.abort();
    node.isLeader = false;
  };
  const after = (ms: number, fire: () => void) => {
    nowMs += ms;
    node.isLeader = true;
    setImmediate(fire);
    return { cancel: () => {} };
  };
  const clock = { now: () => nowMs, calendar: () => nowMs, after };
  const parts = { node, logger: {}, agent: { isStopped: false }, clock };
  const addQueue = () => ({ clear: () => {} });
  const scheduler = { parts, addQueue, reports: { sources: new Map() } };
  const catalog = { transferLeadership, status: () => ({ term: 1 }) };
  await archiver.run({ ...WATCHES, scheduler, catalog } as never, stop.signal);
  assert.deepEqual(errors, [null, 'timed out', null]);
});

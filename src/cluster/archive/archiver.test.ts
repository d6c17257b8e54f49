import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Archiver } from './archiver.ts';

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
  await archiver.run(scheduler as never, { transferLeadership } as never, stop.signal);
  return errors;
}

test('Archiver logs a failure only if its node is still the writer', async () => {
  assert.deepEqual(await errorsOfFailedTurn({ keepsLead: true }), ['Cannot write the archive']);
  assert.deepEqual(await errorsOfFailedTurn({ keepsLead: false }), []);
});

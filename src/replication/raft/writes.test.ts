import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { equalBytes } from '../../base/pure/bytes.ts';
import type { Entry } from './entry.ts';
import { Log } from './log.ts';
import { Writes } from './writes.ts';

const HARD_STATE = { term: 1, vote: null };

type Step =
  | { readonly kind: 'append'; readonly back: number; readonly count: number }
  | { readonly kind: 'take' | 'done' };

/** A reference model of a disk that completes writes in order. */
class Model {
  written = 0;
  /** The entries of each pending write, oldest write first. */
  readonly queue: Entry[][] = [];
  disk: Entry[] = [];

  done(): void {
    const [first, ...more] = this.queue.shift() ?? [];
    if (first !== undefined) this.disk = [...this.disk.slice(0, first.index - 1), first, ...more];
  }
}

test('Writes.durable is the last index up to which the disk matches the current log', async () => {
  const step: fc.Arbitrary<Step> = fc.oneof(
    fc.record({
      kind: fc.constant('append' as const),
      back: fc.nat({ max: 4 }),
      count: fc.integer({ min: 1, max: 3 }),
    }),
    fc.constantFrom({ kind: 'take' } as const, { kind: 'done' } as const),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const log = new Log({ index: 0, term: 0 }, []);
      const writes = new Writes(0);
      const model = new Model();
      let ticket = 0;
      for (const [at, change] of steps.entries()) {
        if (change.kind === 'append') append(log, writes, { ...change, step: at });
        else if (change.kind === 'take') {
          const write = writes.take(log, HARD_STATE, 0);
          if (write !== null) model.queue.push([...write.entries]);
        } else if (model.queue.length > 0) {
          model.done();
          writes.ioDone(++ticket);
        }
        check(log, writes, model, at);
      }
    }),
    { numRuns: 1000 },
  );
});

/** Removes the last `back` entries, then appends `count` new entries with unique data. */
function append(
  log: Log,
  writes: Writes,
  change: { readonly back: number; readonly count: number; readonly step: number },
): void {
  const { back, count, step } = change;
  const first = Math.max(log.last - back, 0) + 1;
  if (first <= log.last) log.truncate(first);
  const entries = Array.from({ length: count }, (_, at): Entry => ({
    index: first + at,
    term: 1,
    kind: 'normal',
    data: Uint8Array.of(step, at),
  }));
  log.append(entries, 0);
  writes.entriesChanged(first);
}

function check(log: Log, writes: Writes, model: Model, step: number): void {
  const entries = log.entries(0, log.last);
  // Compare entries by their data, because in this test a rewritten entry keeps its index and term.
  const same = (at: number): boolean => {
    const [onDisk, inLog] = [model.disk[at], entries[at]];
    return onDisk !== undefined && inLog !== undefined && equalBytes(onDisk.data, inLog.data);
  };
  let durable = 0;
  while (same(durable)) durable++;
  assert.equal(writes.durable, durable, `step ${step}`);
  for (let index = 1; index <= log.last; index++) {
    const ticket = writes.ticketOf(index);
    assert.equal(ticket <= writes.done, index <= durable, `ticket of ${index} at step ${step}`);
    assert.ok(ticket <= writes.pending);
  }
}

test('Writes.ioDone() throws for a write that was never started', () => {
  assert.throws(() => new Writes(0).ioDone(1), /Write 1 completed, but/);
});

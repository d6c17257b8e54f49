import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Admission } from './admission.ts';

test('Admission runs a few requests, drops one that leaves, and refuses a long queue', async () => {
  const [admission, end] = [new Admission(), Promise.withResolvers<void>()];
  const [staying, leaving] = [new AbortController(), new AbortController()];
  const begun: number[] = [];
  const run = (number: number): Promise<void> =>
    admission.run((number === 10 ? leaving : staying).signal, () => {
      begun.push(number);
      return end.promise;
    });
  const settled = Promise.allSettled(Array.from({ length: 300 }, (_, number) => run(number)));
  const running = begun.length;
  assert(running >= 1 && running <= 4);
  leaving.abort(new Error('left'));
  end.resolve();
  const done = (await settled).flatMap(({ status }, at) => (status === 'fulfilled' ? at : []));
  const admitted = Array.from({ length: running + 256 }, (_, number) => number);
  assert.deepEqual([done, begun], [admitted.filter((number) => number !== 10), done]);
});

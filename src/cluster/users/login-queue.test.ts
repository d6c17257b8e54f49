import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type Asker, LoginQueue } from './login-queue.ts';

test("a client's many checks neither displace nor delay the check of another", async () => {
  const floods: readonly ((at: number) => Asker)[] = [
    (at) => ({ address: 'other', username: `name ${at}` }),
    () => ({ address: 'other', username: 'ann' }),
    () => ({ address: 'own', username: 'bob' }),
  ];
  for (const askerOf of floods) {
    const queue = new LoginQueue();
    const ran: unknown[] = [];
    const ask = (asker: Asker, name: unknown): Promise<unknown> =>
      queue.run(asker, () => Promise.resolve(ran.push(name)));
    const flood = Array.from({ length: 200 }, (_, at) => ask(askerOf(at), at));
    const own = ask({ address: 'own', username: 'ann' }, 'ann');
    const outcomes = await Promise.allSettled([own, ...flood]);
    assert.equal(ran.indexOf('ann'), 2);
    assert.equal(outcomes.filter(({ status }) => status === 'fulfilled').length, 2 + 64);
  }
});

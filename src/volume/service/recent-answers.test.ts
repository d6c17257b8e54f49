import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RecentAnswers } from './recent-answers.ts';

test('RecentAnswers keeps an answer briefly, and never that of an empty folder', async () => {
  let nowMs = 0;
  const answers = new RecentAnswers({ now: () => nowMs });
  const ask = async (fingerprint: string | null, takesMs = 100): Promise<unknown> => {
    const answer = await answers.get('data', () => {
      nowMs += takesMs;
      return Promise.resolve({ kind: 'own', fingerprint });
    });
    return answer.fingerprint;
  };
  assert.equal(await ask(null), null);
  assert.equal(await ask('first'), 'first');
  assert.equal(await ask('second'), 'first');
  nowMs += 100;
  assert.equal(await ask('second'), 'second');
  answers.forget('data');
  assert.equal(await ask('slow', 3_600_000), 'slow');
  nowMs += 5000;
  assert.equal(await ask('last'), 'last');
});

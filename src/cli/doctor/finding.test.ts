import assert from 'node:assert/strict';
import { test } from 'node:test';

import { attempt } from './finding.ts';

test('attempt() gives advice on certificates only for an error that names --ca', async () => {
  const adviceFor = async (message: string) => {
    const failure = { level: 'error', check: 'any', advice: 'its own' } as const;
    const [finding] = await attempt(failure, () => Promise.reject(new Error(message)));
    return finding?.advice ?? '';
  };
  assert.match(await adviceFor('Name the authority with --ca.'), /^Give --ca /);
  assert.equal(await adviceFor('Start it with --cap-add SYS_ADMIN'), 'its own');
});

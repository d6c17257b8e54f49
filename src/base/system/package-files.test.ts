import assert from 'node:assert/strict';
import { test } from 'node:test';

import { loadOptional } from './package-files.ts';

test('loadOptional() names a missing package and how to install it', async () => {
  const name = '@quorlite/absent';
  await assert.rejects(loadOptional('serve gRPC', import(name)), {
    code: 'configuration',
    message: /^Cannot serve gRPC: the package @quorlite\/absent is missing.*--include=optional$/,
  });
});

test('loadOptional() leaves other errors as they are', async () => {
  const error = new Error('The module is broken');
  await assert.rejects(loadOptional('serve gRPC', Promise.reject(error)), error);
});

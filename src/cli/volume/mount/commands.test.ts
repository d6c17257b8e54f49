import assert from 'node:assert/strict';
import { test } from 'node:test';

import { resolveOptions } from '../../options/table.ts';
import { MOUNT, UNMOUNT } from './commands.ts';

test('volume mount and unmount find the node of QUORLITE_DATA', () => {
  const sources = { flags: {}, env: { QUORLITE_DATA: '/srv/node' }, file: null };
  const mount = resolveOptions(MOUNT.options, { ...sources, envPrefix: MOUNT.envPrefix });
  const unmount = resolveOptions(UNMOUNT.options, { ...sources, envPrefix: UNMOUNT.envPrefix });
  assert.deepEqual([mount.data, unmount.data], ['/srv/node', '/srv/node']);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { findFreePorts } from '../../../base/net/free-ports.ts';
import { ControlPane } from './pane.ts';

test('ControlPane refuses a form that another web page submits', async (context) => {
  const key = 'Basic YTpi';
  const pane = new ControlPane({ key, path: '' });
  const [port = 0] = await findFreePorts(1);
  await pane.listen(`127.0.0.1:${port}`);
  context.after(() => pane.close());
  const headers = { Authorization: key, Origin: 'http://example.com' };
  const { status } = await fetch(`http://127.0.0.1:${port}/restore`, { method: 'POST', headers });
  assert.equal(status, 403);
});

import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { KubernetesApi } from '../api/port.ts';
import type { PodFacts } from './facts.ts';
import { FailoverRequests } from './requests.ts';

test('isPinned() outlasts a scheduler that is a minute behind, and then gives up', async () => {
  const deletedAt: number[] = [];
  let seconds = 0;
  const api = { delete: async () => void deletedAt.push(seconds), event: () => undefined };
  const clock = { now: () => seconds * 1000 };
  const requests = new FailoverRequests(api as unknown as KubernetesApi, {}, clock);
  for (; seconds < 600; seconds++) {
    const key = { namespace: 'shop', name: 'web-0', uid: String(deletedAt.length) };
    const pod = { key, machine: 'dead', lineage: 'web', mount: 'none' } as PodFacts;
    if (!requests.isPinned(pod))
      await requests.send([{ kind: 'delete', pod, cause: 'absent', graceSeconds: 0 }]);
  }
  assert.deepEqual(deletedAt, [0, 1, 2, 17, 47, 107]);
});

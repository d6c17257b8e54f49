import assert from 'node:assert/strict';
import { test } from 'node:test';

import { groupsIn } from './holders.ts';
import type { Manifest } from './manifest.ts';

test('groupsIn() dates a rename by the next holder of the name, and by no earlier one', () => {
  // The writer learns of both groups at 900, which is also the recorded time of the rename.
  const renamedAt = (otherNamedMs: number) => {
    const common = { sinceMs: 900, begins: 0, endedMs: null, spans: [] };
    const renames = [{ name: 'a', untilMs: 900 }];
    const databases = {
      'c-2': { ...common, lineage: 'c-2', name: 'b', renames, namedMs: 500 },
      'c-3': { ...common, lineage: 'c-3', name: 'a', renames: [], namedMs: otherNamedMs },
    };
    return groupsIn({ databases, takenMs: 0 } as unknown as Manifest)[0]?.renames[0]?.untilMs;
  };
  assert.deepEqual([100, 700].map(renamedAt), [900, 700]);
});

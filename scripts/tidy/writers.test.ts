import assert from 'node:assert/strict';
import { test } from 'node:test';

import { makeRepository } from './repository.ts';
import { checkWriters } from './writers.ts';

test('checkWriters() reports a file of the product that writes and cannot sync', () => {
  const writes = "import fs from 'node:fs';\nfs.renameSync(a, b);";
  const files = {
    'src/a.ts': writes,
    'src/b.ts': "import { writeFile } from 'node:fs/promises';\n\nawait writeFile(a, b);",
    'src/syncs.ts': `import { syncName } from './base/disk/durable.ts';\n${writes}`,
    'src/reads.ts': "import fs from 'node:fs';\nfs.readlinkSync(a); disk.rename(a, b);",
    'src/cli/shell/history.ts': writes,
    'src/a.test.ts': writes,
    'bench/a.ts': writes,
  };
  assert.deepEqual(
    checkWriters(makeRepository(files)).map(({ file, line }) => `${file}:${line}`),
    ['src/a.ts:2', 'src/b.ts:3'],
  );
});

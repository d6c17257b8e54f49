import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

import { logMemoryLimits, memoryBytes, setMemoryBytes, setMountsBytes } from './memory.ts';

const MIB = 1_048_576;

const V2 = '30 20 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n';
const V1_NONE = '9223372036854771712\n';

/** Returns the limit on a result, in a new process that sees `files`, and Node's own estimate. */
function resultLimitIn(files: Record<string, string>, estimate: number, setUp = ''): number {
  const script = `import fs from 'node:fs';
    const memory = await import(${JSON.stringify(import.meta.resolve('./memory.ts'))});
    const files = ${JSON.stringify(files)};
    const { readFileSync } = fs;
    fs.readFileSync = (path) => files[path] ?? readFileSync('');
    (await import('node:module')).syncBuiltinESMExports();
    process.constrainedMemory = () => ${estimate};
    ${setUp};
    process.stdout.write(String(memory.memoryShare('result')));`;
  const args = ['--input-type=module', '--eval', script];
  return Number(spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout);
}

test("memoryShare() follows the container's limit, unless a budget was set", () => {
  const files = {
    '/proc/self/cgroup': '0::/\n',
    '/proc/self/mountinfo': V2,
    '/sys/fs/cgroup/memory.max': `${256 * MIB}\n`,
  };
  assert.equal(resultLimitIn(files, 256 * MIB), 8 * MIB);
  assert.equal(resultLimitIn(files, 256 * MIB, 'memory.setMemoryBytes(2 ** 36)'), 64 * MIB);
  assert.equal(resultLimitIn({}, 256 * MIB), 8 * MIB);
  const beside = 'memory.setMemoryBytes(memory.budgetBesideApplication())';
  assert.equal(resultLimitIn({}, 768 * MIB, beside), 16 * MIB);
});

test('memoryShare() follows the least limit of a cgroup and its parents', () => {
  const files = {
    '/proc/self/cgroup': '0::/db.slice/a:b.slice/quorlite.service\n',
    '/proc/self/mountinfo': V2,
    '/sys/fs/cgroup/db.slice/memory.max': `${512 * MIB}\n`,
    '/sys/fs/cgroup/db.slice/a:b.slice/memory.max': `${1024 * MIB}\n`,
    '/sys/fs/cgroup/db.slice/a:b.slice/quorlite.service/memory.max': 'max\n',
  };
  assert.equal(resultLimitIn(files, 2 ** 64), 16 * MIB);
  const throttled = { ...files, '/sys/fs/cgroup/db.slice/memory.high': `${256 * MIB}\n` };
  assert.equal(resultLimitIn(throttled, 2 ** 64), 8 * MIB);
});

test('memoryShare() ignores the soft limit of cgroup v1, but not a parent out of sight', () => {
  const files = {
    '/proc/self/cgroup': '5:cpu,cpuacct:/other\n4:memory:/pod/docker 1\n0::/\n',
    '/proc/self/mountinfo': `${V2.replace('cgroup rw', 'cgroup/unified rw')}\
31 20 0:27 /other /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct
32 20 0:28 /pod/docker\\0401 /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory\n`,
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': `${1024 * MIB}\n`,
    '/sys/fs/cgroup/memory/memory.soft_limit_in_bytes': `${256 * MIB}\n`,
  };
  assert.equal(resultLimitIn(files, 256 * MIB), 32 * MIB);
  const inPod = {
    ...files,
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': V1_NONE,
    '/sys/fs/cgroup/memory/memory.stat': `cache 0\nhierarchical_memory_limit ${512 * MIB}\n`,
  };
  assert.equal(resultLimitIn(inPod, 256 * MIB), 16 * MIB);
});

test('logMemoryLimits() gives the logs less while mounts take a part of the budget', (t) => {
  const budget = memoryBytes();
  t.after(() => {
    setMountsBytes(0);
    setMemoryBytes(budget);
  });
  setMemoryBytes(512 * MIB);
  const limits = logMemoryLimits();
  const allowed = [0, 256, 500].map((mountsMib) => {
    setMountsBytes(mountsMib * MIB);
    return limits.allBytes / MIB;
  });
  assert.deepEqual(allowed, [40, 20, 15]);
});

test('setMemoryBytes() refuses a budget in which no node runs', () => {
  for (const bytes of [256, Number.NaN])
    assert.throws(() => setMemoryBytes(bytes), { code: 'configuration' });
});

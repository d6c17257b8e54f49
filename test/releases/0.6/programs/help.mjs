// The commands `help` and `version`.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';

const quorlite = (line) => execFileSync('quorlite', line.split(' '), { encoding: 'utf8' });

assert.match(quorlite('version'), /^\d+\.\d+\.\d+/);
assert.equal(quorlite('help volume restore'), quorlite('volume restore -h'));
for (const topic of ['volumes.md', 'docs/protect/containers.md', 'QuorliteNoLeader'])
  assert.match(quorlite(`help ${topic}`), /^# /);

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { METRICS } from '../../server/metrics/table.ts';
import { judgeSpace, judgeSync } from './disk.ts';
import { judgeMembers, judgeNode, judgeQuorum } from './rules.ts';

const status = {
  node: { current_time: '' },
  http: { auth: '' },
  store: { node_id: '', election_timeout: '' },
};

test('judgeSpace() and judgeSync() report full, slow and volatile disks', () => {
  assert.deepEqual(
    [1e7, 5e8, 1e10].map((bytes) => judgeSpace(bytes).level),
    ['error', 'warning', 'ok'],
  );
  assert.deepEqual(
    [0.001, 1, 80].map((ms) => judgeSync(ms).level),
    ['warning', 'ok', 'warning'],
  );
});

test('judgeQuorum() counts only voters, and judgeMembers() compares versions', () => {
  const up = {
    id: 'a',
    url: '',
    peerAddress: '',
    version: '1',
    voter: true,
    reachable: true,
    leader: false,
    error: '',
  };
  const down = { ...up, reachable: false, version: '' };
  const levels = (...members: readonly (typeof up)[]): string =>
    [judgeQuorum(members), ...judgeMembers(members, null)]
      .map(({ check, level }) => `${check} ${level}`)
      .join(', ');
  assert.equal(levels(up, up, { ...up, version: '2' }), 'quorum ok, version warning');
  assert.equal(
    levels(up, down, { ...up, voter: false }),
    'quorum error, address error, version ok',
  );
});

test('judgeNode() does not mistake a slow response for clock skew', () => {
  const levels = [10, 4000].map((roundTripMs) => {
    const found = judgeNode({
      status,
      metrics: 'quorlite_members 1',
      offsetMs: -1900,
      roundTripMs,
    });
    return found.find(({ check }) => check === 'clock')?.level;
  });
  assert.deepEqual(levels, ['warning', 'ok']);
});

test('judgeNode() warns of a clock that disagrees with the others, or has jumped back', () => {
  const warningsOf = (sample: string): string[] =>
    judgeNode({ status, metrics: `quorlite_members 1\n${sample}`, offsetMs: 0, roundTripMs: 1 })
      .filter(({ check, level }) => check === 'clock' && level === 'warning')
      .map(({ message }) => message);
  assert.deepEqual(warningsOf('quorlite_clock_offset_seconds 1.5'), []);
  assert.match(warningsOf('quorlite_clock_offset_seconds -7200').join(), /other nodes by -7200 s/);
  assert.match(warningsOf('quorlite_clock_steps_back_total 1').join(), /jump back/);
});

test('judgeNode() does not take a missing metric for a healthy one', () => {
  const all = Object.entries(METRICS).map(([name, [kind]]) => `# TYPE ${name} ${kind}\n`);
  const warningsOf = (declared: readonly string[]): string[] =>
    judgeNode({
      status,
      metrics: `${declared.join('')}quorlite_members 1`,
      offsetMs: 0,
      roundTripMs: 1,
    })
      .filter(({ level }) => level === 'warning')
      .map(({ message }) => message);
  assert.deepEqual(warningsOf(all), []);
  assert.deepEqual(warningsOf(all.filter((line) => !line.includes('disk_sick'))), [
    'Some checks could not run: the node lacks quorlite_disk_sick',
  ]);
});

test('judgeNode() names the processor and the election timeout of a starved node', () => {
  const adviceAt = (value: number): string | null | undefined => {
    const metrics = `quorlite_members 1\nquorlite_processor_starved ${value}`;
    const findings = judgeNode({ status, metrics, offsetMs: 0, roundTripMs: 1 });
    return findings.find(({ check }) => check === 'processor')?.advice;
  };
  assert.equal(adviceAt(0), undefined);
  assert.match(String(adviceAt(1)), /more processor time.*--election-timeout/);
});

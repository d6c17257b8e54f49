import assert from 'node:assert/strict';
import { chmodSync } from 'node:fs';
import { test } from 'node:test';

import { recordingLogger } from '../pure/logger.suite.ts';
import { silentLogger } from '../pure/logger.ts';
import { WatchedProblems } from '../pure/problems/list.suite.ts';
import { SystemClock } from '../system/system.ts';
import { CertificateFolder } from './certificates.suite.ts';
import { loadSecrets } from './cluster-secrets.ts';

const OLD = '0123456789,abcdef';
const NEW = 'fedcba9876543210';

test('loadSecrets() follows its file, and keeps the secrets while that is empty', (t) => {
  using folder = new CertificateFolder();
  let nowMs = 0;
  t.mock.method(SystemClock.prototype, 'now', () => (nowMs += 1000));
  const lines: string[] = [];
  const file = folder.write('secret', OLD);
  const problems = new WatchedProblems(recordingLogger(lines));
  const { clusterSecrets } = loadSecrets({ secret: null, file }, problems.logger);
  folder.write('secret', `\uFEFF${NEW} \r\n\r\n# the old one\r\n${OLD}\r\n`);
  assert.deepEqual(clusterSecrets?.current, [NEW, OLD]);
  folder.write('secret', '');
  assert.match(problems.of('secrets-not-loaded'), /it has no secret/);
  assert.deepEqual(clusterSecrets.current, [NEW, OLD]);
  assert.match(lines.join('\n'), /^info Reloaded.*\nerror .*it has no secret.*$/);
  folder.write('secret', NEW);
  assert.equal(problems.of('secrets-not-loaded'), '');
});

test('loadSecrets() warns of a weak or open secret, and refuses an unusable file', () => {
  using folder = new CertificateFolder();
  const lines: string[] = [];
  const file = folder.write('secret', `${NEW}\n${'s'.repeat(32)}`);
  chmodSync(file, 0o644);
  loadSecrets({ secret: null, file }, recordingLogger(lines));
  assert.match(lines.join('\n'), /Other users can access.*\n.*easy to guess/);
  assert.throws(() => loadSecrets({ secret: NEW, file }, silentLogger), /also given directly/);
  assert.throws(
    () => loadSecrets({ secret: null, file: folder.path }, silentLogger),
    /regular file/,
  );
  folder.write('secret', 'a\nb\nc\nd\ne');
  assert.throws(() => loadSecrets({ secret: null, file }, silentLogger), /1 to 4 secrets/);
});

test('loadSecrets() follows a relative path after the working directory has changed', (t) => {
  using folder = new CertificateFolder();
  let nowMs = 0;
  t.mock.method(SystemClock.prototype, 'now', () => (nowMs += 1000));
  folder.write('secret', OLD);
  const before = process.cwd();
  process.chdir(folder.path);
  const { clusterSecrets } = loadSecrets({ secret: null, file: 'secret' }, silentLogger);
  process.chdir(before);
  folder.write('secret', NEW);
  assert.deepEqual(clusterSecrets?.current, [NEW]);
});

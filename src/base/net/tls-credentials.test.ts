import assert from 'node:assert/strict';
import { chmodSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';

import { recordingLogger } from '../pure/logger.suite.ts';
import { type Logger, silentLogger } from '../pure/logger.ts';
import { WatchedProblems } from '../pure/problems/list.suite.ts';
import { SystemClock } from '../system/system.ts';
import { Authority, CertificateFolder, daysFromNow } from './certificates.suite.ts';
import { type CertificateFiles, CredentialStore } from './tls-credentials.ts';

const authority = new Authority('test authority');
const first = authority.issue({ commonName: 'first' });
const second = authority.issue({ commonName: 'second' });

function accepts(files: CertificateFiles, logger: Logger = silentLogger): void {
  assert.ok(new CredentialStore(files, logger).current.context);
}

function refuses(files: CertificateFiles, message: RegExp): void {
  assert.throws(() => new CredentialStore(files, silentLogger), { code: 'configuration', message });
}

/** Mocks the clock. Returns a function that advances it past the file check interval. */
function clockOf(t: TestContext): () => void {
  let now = 0;
  t.mock.method(SystemClock.prototype, 'now', () => now);
  return () => (now += 1_000);
}

test('CredentialStore says what to do about files that cannot be used', () => {
  using folder = new CertificateFolder();
  const files = { ...folder.pair('first', first), ca: folder.write('ca.crt', authority.cert) };
  accepts(files);
  const damaged = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  accepts({ ...files, ca: folder.write('bundle.crt', authority.cert + damaged) });
  const text = folder.write('text', 'hello');
  const missing = path.join(folder.path, 'missing');
  refuses({ ...files, cert: missing }, /missing as certificate: there is no such file$/);
  refuses({ ...files, cert: text }, /text as certificate: the file is not in PEM format/);
  refuses({ ...files, key: text }, /text as private key: the file is not in PEM format/);
  refuses({ ...files, ca: text }, /text as CA certificate: the file is not in PEM format/);
  const { key } = folder.pair('second', second);
  refuses({ ...files, key }, /second.key as private key: the key does not match .*first.crt/);
});

test('CredentialStore refuses a private key that other users can read', () => {
  using folder = new CertificateFolder();
  const files = { ...folder.pair('first', first), ca: null };
  chmodSync(files.key, 0o644);
  refuses(files, /first.key as private key: other users can access the key file; run chmod 600 /);
  chmodSync(files.key, 0o400);
  accepts(files);
});

test('CredentialStore warns about a certificate that is expired or not yet valid', () => {
  using folder = new CertificateFolder();
  const dates = [
    { from: daysFromNow(-3), to: daysFromNow(-2) },
    { from: daysFromNow(2), to: daysFromNow(3) },
  ];
  const lines: string[] = [];
  for (const range of dates) {
    const issued = authority.issue({ commonName: 'n', ...range });
    accepts({ ...folder.pair('n', issued), ca: null }, recordingLogger(lines));
  }
  assert.equal(lines.length, 2);
  assert.match(
    lines[0] ?? '',
    /^warn Clients and peers will reject .*the certificate expired on \d{4}-/,
  );
  assert.match(
    lines[1] ?? '',
    /^warn Clients and peers will reject .*the certificate is not valid before \d{4}-/,
  );
});

test('CredentialStore returns the new certificate after its files are replaced', (t) => {
  using folder = new CertificateFolder();
  const pass = clockOf(t);
  const lines: string[] = [];
  const files = { ...folder.pair('n', first), ca: null };
  const problems = new WatchedProblems(recordingLogger(lines));
  const store = new CredentialStore(files, problems.logger);
  const before = store.current;
  folder.write('n.crt', second.cert);
  assert.equal(store.current, before);
  pass();
  // The key file has not been replaced yet, so it does not match the new certificate.
  assert.equal(store.current, before);
  pass();
  assert.equal(store.current, before);
  assert.equal(lines.length, 1);
  assert.match(lines[0] ?? '', /^error Cannot load the new certificate; keeping the old one/);
  assert.match(problems.of('certificate-not-loaded'), /keeps its old/);
  folder.write('n.key', second.key);
  pass();
  assert.equal(store.current.cert.toString(), second.cert);
  assert.equal(problems.of('certificate-not-loaded'), '');
  assert.match(lines[2] ?? '', /^info Reloaded the TLS certificate for new connections/);
  rmSync(files.key);
  pass();
  assert.equal(store.current.cert.toString(), second.cert);
  assert.match(lines[3] ?? '', /there is no such file/);
});

test('CredentialStore follows symlinks, as used in Kubernetes volumes', (t) => {
  using folder = new CertificateFolder();
  const pass = clockOf(t);
  const link = (target: string): void => {
    for (const kind of ['crt', 'key']) {
      const file = path.join(folder.path, `tls.${kind}`);
      symlinkSync(`${target}.${kind}`, `${file}.new`);
      renameSync(`${file}.new`, file);
    }
  };
  folder.pair('first', first);
  folder.pair('second', second);
  link('first');
  const files = { cert: path.join(folder.path, 'tls.crt'), key: path.join(folder.path, 'tls.key') };
  const store = new CredentialStore({ ...files, ca: null }, silentLogger);
  link('second');
  pass();
  assert.equal(store.current.cert.toString(), second.cert);
});

test('CredentialStore keeps its certificate when a file becomes inaccessible', (t) => {
  using folder = new CertificateFolder();
  const pass = clockOf(t);
  const lines: string[] = [];
  const files = { ...folder.pair('n', first), ca: null };
  const store = new CredentialStore(files, recordingLogger(lines));
  // Make stat() fail by replacing the key file with a symlink to itself. Removing permissions would
  // not work when the test runs as root.
  rmSync(files.key);
  symlinkSync(files.key, files.key);
  pass();
  assert.equal(store.current.cert.toString(), first.cert);
  assert.match(lines.join(), /keeping the old one.*ELOOP/);
});

test('CredentialStore loads a rejected key once its permissions are corrected', (t) => {
  using folder = new CertificateFolder();
  const pass = clockOf(t);
  const store = new CredentialStore({ ...folder.pair('n', first), ca: null }, silentLogger);
  const { key } = folder.pair('n', second);
  chmodSync(key, 0o644);
  pass();
  assert.equal(store.current.cert.toString(), first.cert);
  chmodSync(key, 0o600);
  pass();
  assert.equal(store.current.cert.toString(), second.cert);
});

test('CredentialStore replaces a valid certificate only by one within its dates', (t) => {
  using folder = new CertificateFolder();
  const pass = clockOf(t);
  const lines: string[] = [];
  const files = { ...folder.pair('n', first), ca: null };
  const store = new CredentialStore(files, recordingLogger(lines));
  const expired = authority.issue({ commonName: 'n', from: daysFromNow(-3), to: daysFromNow(-2) });
  const early = authority.issue({ commonName: 'early', from: daysFromNow(0.25) });
  for (const issued of [expired, early]) {
    folder.pair('n', issued);
    pass();
    assert.equal(store.current.cert.toString(), first.cert);
  }
  assert.match(lines.join('\n'), /^error .*n.crt expired on.*\nerror .*is not valid before.*$/);
  t.mock.method(SystemClock.prototype, 'calendar', () => Number(daysFromNow(0.5)));
  assert.equal(store.current.cert.toString(), early.cert);
});

// Tier: long

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test, type TestContext } from 'node:test';

import { optionsOf } from '../command.ts';
import { parseUnitVariables } from '../machine/unit-variables.ts';
import { runOptions } from '../run-command/options.ts';
import { makeProgram } from '../run.ts';

function setUp(t: TestContext) {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-init-'));
  const dir = join(root, "ann's cluster");
  t.after(() => fs.rmSync(root, { recursive: true }));
  t.mock.method(console, 'log', () => {});
  const read = (name: string): string => fs.readFileSync(join(dir, name), 'utf8');
  const names = (): string[] => fs.readdirSync(dir, { recursive: true, encoding: 'utf8' });
  return {
    dir,
    read,
    names,
    files: () => names().filter((name) => fs.statSync(join(dir, name)).isFile()),
    init: (line: string, ...more: string[]) =>
      makeProgram(() => {}).parseAsync(['init', '--dir', dir, ...line.split(' '), ...more], {
        from: 'user',
      }),
    options: (folder: string) =>
      optionsOf(
        { options: runOptions, envPrefix: 'NONE_' },
        { config: join(dir, folder, 'quorlite.toml') },
      ),
    verify: (ca: string, pem: string) =>
      execFileSync('openssl', ['verify', '-x509_strict', '-CAfile', ca, pem], { cwd: dir }),
  };
}

test("init gives machines their certificates, but no password and not the CA's key", async (t) => {
  const { dir, init, read, names, files, options, verify } = setUp(t);
  await init('10.0.0.1 DB2.example.com [fd00:0::3] --name db.example.com');
  for (const name of ['.', ...names()]) assert.equal(fs.statSync(join(dir, name)).mode & 0o77, 0);
  const script = '. ./client.env; test -f "$QUORLITE_CA"; echo "${QUORLITE_USER#admin:}"';
  const password = execFileSync('sh', ['-ec', script], { cwd: dir, encoding: 'utf8' });
  for (const secret of [password, read('ca.key'), read('prometheus-password')])
    assert.equal(files().filter((name) => read(name).includes(secret.trim())).length, 1);
  verify('ca.crt', 'n1/node.pem');
  assert(new X509Certificate(read('n2/node.pem')).checkHost('db2.example.com'));
  assert(new X509Certificate(read('n3/node.pem')).checkHost('db.example.com'));
  assert(new X509Certificate(read('n3/node.pem')).checkIP('fd00::3'));
  assert.partialDeepStrictEqual(options('n2'), {
    peer: '0.0.0.0:4002',
    peerAdvertise: 'db2.example.com:4002',
    join: ['10.0.0.1:4002', 'db2.example.com:4002', '[fd00::3]:4002'],
    bootstrapExpect: 3,
    peerVerifyClient: true,
  });
});

test('init runs a command beside --containers, and not as root', async (t) => {
  const { init, read, options } = setUp(t);
  await init('10.0.0.1 --containers --volume /srv/a -- go');
  const unit = read('n1/quorlite.service');
  assert.match(unit, /Before=docker.*quorlite run .* -- go\n/s);
  assert.deepEqual(unit.match(/^(?:KillMode|User)=.*/gm), ['KillMode=process']);
  assert.partialDeepStrictEqual(options('n1'), {
    runAs: 'quorlite-app',
    volumePlugin: '/run/docker/plugins/quorlite.sock',
  });
});

test('the script of init advises a change of owner for all files of a volume', async (t) => {
  const { init, read } = setUp(t);
  await init('10.0.0.1 --app-user app --volume /srv/a --volume /srv/b;c=b -- go');
  const failures = read('n1/install').match(/fail "app cannot write.*/g) ?? [];
  const script = ['volume=V; fail() { echo "$*"; }', ...failures].join('\n');
  assert.equal(
    execFileSync('sh', ['-c', script], { encoding: 'utf8' }),
    'app cannot write V. Repeat this after you run: chown -R app: /srv/a\n' +
      "app cannot write V. Repeat this after you run: chown -R app: '/srv/b;c'\n",
  );
});

test("init passes the application's command to systemd word for word", async (t) => {
  const { init, read, options } = setUp(t);
  await init(
    '10.0.0.1 --volume /srv/a --proxy 8080=127.0.0.1:3000,0.0.0.0:2222=[::1]:22 -- go --add --',
    '$A 5% "b"',
    ';',
  );
  assert(read('n1/quorlite.service').includes(' -- go --add -- "$$A 5%% \\"b\\"" ";"\n'));
  assert.partialDeepStrictEqual(options('n1'), {
    volume: ['/srv/a'],
    proxy: [
      { listen: '10.0.0.1:8080', target: '127.0.0.1:3000' },
      { listen: '127.0.0.1:8080', target: '127.0.0.1:3000' },
      { listen: '0.0.0.0:2222', target: '[::1]:22' },
    ],
  });
});

test('later runs of init build on each other, and change no file', async (t) => {
  const { dir, init, read, files, options, verify } = setUp(t);
  await init('a b c');
  const first = files();
  const before = first.map(read);
  await assert.rejects(init('a b c'), /exists\. Use --add/);
  await assert.rejects(init('--add b'), /add --forget n2/);
  await assert.rejects(init('--drop-old-secret'), /no old secret/);
  await assert.rejects(init('--renew --http-port 5000'), /only for a new cluster/);
  await init('--new-secret');
  await assert.rejects(init('--new-secret'), /finish the last change/);
  await init('--add b --forget n2');
  await init('--drop-old-secret --renew');
  const both = read('update-3/n4/cluster-secret') + read('n1/cluster-secret');
  assert.equal(read('update-2/n4/cluster-secret'), both);
  assert.equal(options('update-2/n4').bootstrapExpect, 0);
  assert.deepEqual(options('update-2/n4').join, ['a:4002', 'c:4002']);
  assert.deepEqual(fs.readdirSync(join(dir, 'update-3')), ['cluster.json', 'n1', 'n3', 'n4']);
  verify('ca.crt', 'update-3/n4/node.pem');
  assert.deepEqual(first.map(read), before);
  fs.rmSync(join(dir, 'ca.key'));
  await assert.rejects(init('--renew'), /put the CA's key back/);
});

test("init --renew extends an old CA, and each accepts the other's certificates", async (t) => {
  const { init, read, verify } = setUp(t);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() - 2900 * 86_400_000 });
  await init('a --days 3000');
  t.mock.timers.reset();
  await init('--renew');
  const endOf = (name: string): Date => new X509Certificate(read(name)).validToDate;
  assert(endOf('update-1/n1/ca.crt') > endOf('ca.crt'));
  verify('ca.crt', 'update-1/n1/node.pem');
  verify('update-1/ca.crt', 'n1/node.pem');
});

test('init writes nothing for a command line that cannot work', async (t) => {
  const { dir, init } = setUp(t);
  for (const [line, message] of [
    ['--days 5', /give the addresses/],
    ['a A', /given twice/],
    ['10.0.0.1:4002', /Give ports with/],
    ['0.0.0.0', /not the IP address/],
    ['127.0.0.1 10.0.0.2', /loopback/],
    ['a --http-port 4002', /two uses/],
    ['a --run-as root', /other than root/],
    ['a --volume /srv/a', /command after --/],
    ['a -- go', /with --volume/],
    ['a --volume data -- go', /absolute path/],
    ['a --volume /var/lib -- go', /cannot have a volume/],
    ['a --volume /srv/a -- ./go', /add --workdir/],
    ['a --volume /srv/a --proxy a:8080=127.0.0.1:3000 -- go', /Give only the port/],
    ['a --volume /srv/a --proxy 80=127.0.0.1:3000 -- go', /above 1023/],
    ['a --witness b', /two machines with data/],
    ['a b --witness b', /given twice/],
    ['a --app-user app', /command after --/],
    ['a --app-user app --app-ids 0 --volume /srv/a -- go', /numbers from 1/],
    ['a --app-user app --volume /var/lib/quorlite/a -- go', /cannot have a volume/],
    ['a --app-user app --volume /var/lib/quorlite-app/a -- go', /cannot have a volume/],
    ['a --app-env missing --volume /srv/a -- go', /with --app-user/],
    ['a --containers --run-as b --volume /srv/a -- go', /--app-user in place/],
    ['a --archive /backups', /must be file:/],
    ['a --pass-env KEY=secret', /only names/],
    ['a --pass-env NO_SUCH_KEY', /export that variable/],
    ['a --executable /bin/sh', /not quorlite's single executable/],
    ['--renew', /has no cluster\.json/],
  ] as const)
    await assert.rejects(init(line), message);
  assert(!fs.existsSync(dir));
});

test('init --options reaches present and later machines, and refuses wrong options', async (t) => {
  const { dir, init, read, options } = setUp(t);
  const withOptions = (line: string, text: string) => {
    fs.writeFileSync(`${dir}.toml`, text);
    return init(`${line}--options`, `${dir}.toml`);
  };
  for (const [text, message] of [
    ['archiv = "s3://a/b"', /did you mean archive/],
    ['memory = "much"', /memory in .*toml:1/],
    ['id = "a"', /init sets id/],
    ['app-version = "1"', /Cannot use app-version/],
    ['restore-at = "1h ago"', /every later restore/],
  ] as const)
    await assert.rejects(withOptions('a b c ', text), message);
  assert(!fs.existsSync(dir));
  await withOptions('a b c ', 'archive = "s3://a/b"');
  await init('--add d');
  for (const folder of ['n1', 'update-1/n4']) assert.equal(options(folder).archive, 's3://a/b');
  await assert.rejects(withOptions('', 'bootstrap-expect = 1'), /init sets/);
  await withOptions('', 'log-level = "warn"');
  assert.match(read('update-2/n4/options.toml'), /^log-level = "warn"$/m);
  await init('--add e');
  assert.partialDeepStrictEqual(options('update-3/n5'), { archive: null, logLevel: 'warn' });
});

test('init --restore makes founders with the old CA and users, and a new secret', async (t) => {
  const { dir, init, read, options, verify } = setUp(t);
  await init('a b c');
  await assert.rejects(init('--restore a b d'), /knows no archive/);
  await assert.rejects(init('--restore --add d'), /replaces all machines/);
  fs.writeFileSync(`${dir}.toml`, 'archive = "s3://a/b"');
  await init('--restore a b d --options', `${dir}.toml`);
  assert.partialDeepStrictEqual(options('update-1/n4'), {
    join: ['a:4002', 'b:4002', 'd:4002'],
    bootstrapExpect: 3,
    archive: 's3://a/b',
    restoreFrom: 's3://a/b',
    restoreRequired: true,
  });
  // A correction with --options must not cancel the restore.
  assert.match(read('update-1/n4/quorlite.toml'), /^restore-from = .*^# Begin of the lines/ms);
  verify('ca.crt', 'update-1/n6/node.pem');
  assert.equal(read('update-1/n4/users.json'), read('n1/users.json'));
  assert(!read('update-1/n4/cluster-secret').includes(read('n1/cluster-secret')));
  const script = '. update-1/client.env; test -f "$QUORLITE_CA"; echo $QUORLITE_URL $QUORLITE_USER';
  const shown = execFileSync('sh', ['-ec', script], { cwd: dir, encoding: 'utf8' });
  assert.match(shown, /b:4001,https:\/\/d:4001 admin:\w{32}/);
});

test('init --restore warns of an archive that is missing or has no content', async (t) => {
  const { dir, init } = setUp(t);
  const archive = join(dirname(dir), 'archive');
  const restore = async (): Promise<string> => {
    const log = t.mock.method(console, 'log', () => {});
    await init('--restore b');
    return String(log.mock.calls[0]?.arguments[0]);
  };
  await init('a --options', optionsWith(dir, `archive = "file://${archive}"`));
  assert.match(await restore(), /Warning: Cannot read the archive .*does not exist/);
  fs.mkdirSync(archive);
  assert.match(await restore(), /Warning: the archive .* has no content/);
  await init('--options', optionsWith(dir, 'archive = "s3://a/b"'));
  assert.match(await restore(), /was not read.*quorlite archive list s3:/);
});

function optionsWith(dir: string, text: string): string {
  fs.writeFileSync(`${dir}.toml`, text);
  return `${dir}.toml`;
}

test('a witness founds no cluster, and gets nothing of the application', async (t) => {
  const { dir, init, read, files, options } = setUp(t);
  fs.writeFileSync(
    `${dir}.toml`,
    'exclude = ["/srv/a/cache"]\ncache = ["/srv/a/b"]\nmemory = "1GiB"',
  );
  fs.writeFileSync(`${dir}.env`, 'KEY=value');
  const given = ['--options', `${dir}.toml`, '--app-env', `${dir}.env`];
  await init(
    'a b --witness c --pass-env PATH --app-user app --volume /srv/a',
    ...given,
    '--',
    'go',
  );
  const founders = ['a:4002', 'b:4002'];
  assert.partialDeepStrictEqual(options('n2'), {
    join: founders,
    bootstrapExpect: 2,
    runAs: 'app',
    cache: ['/srv/a/b'],
  });
  assert.partialDeepStrictEqual(options('n3'), {
    role: 'witness',
    bootstrapExpect: 0,
    memory: 2 ** 30,
  });
  assert.doesNotMatch(read('n3/quorlite.toml'), /\/srv\/a/);
  assert.match(read('n3/quorlite.service'), /^User=quorlite\nExecStart=.* serve /m);
  assert(files().includes('n2/node.env') && !files().includes('n3/node.env'));
  await init('--app-env', `${dir}.env`);
  const holders = files().filter((name) => read(name) === 'KEY=value');
  assert.deepEqual(holders.map(dirname).toSorted(), ['n1', 'n2', 'update-1/n1', 'update-1/n2']);
  await assert.rejects(init('--add --witness d'), /add --forget n3/);
  await assert.rejects(init('--forget n1,n2'), /no machine with data/);
  await init('--add --witness d --forget n3');
  assert.equal(options('update-2/n4').role, 'witness');
});

test("the archive's key and the nodes' variables outlast later runs", async (t) => {
  const { dir, init, read, options } = setUp(t);
  const value = ' a"$b\\ #`c`\'';
  process.env['BUCKET_KEY'] = value;
  await init('a --archive s3://a/b --pass-env BUCKET_KEY');
  delete process.env['BUCKET_KEY'];
  const { archiveKey } = options('n1');
  assert.equal(archiveKey?.length, 64);
  fs.writeFileSync(`${dir}.toml`, 'log-level = "warn"');
  await init('--options', `${dir}.toml`);
  await init('--archive s3://a/c');
  await init('--restore b');
  assert.partialDeepStrictEqual(options('update-3/n2'), {
    restoreFrom: 's3://a/c',
    archiveKey,
    logLevel: 'warn',
  });
  assert.deepEqual(parseUnitVariables(read('update-3/n2/node.env')), { BUCKET_KEY: value });
});

test('client.env works after its folder has moved', async (t) => {
  const { dir, init } = setUp(t);
  await init('a');
  await init('--add b');
  fs.renameSync(dir, `${dir} 2`);
  const script = '. "$1"; test -f "$QUORLITE_CA"; echo $QUORLITE_URL $QUORLITE_USER';
  const file = `${dir} 2/update-1/client.env`;
  const shown = execFileSync('bash', ['--norc', '-euc', script, '-bash', file]);
  assert.match(String(shown), /b:4001 admin:\w{32}/);
});

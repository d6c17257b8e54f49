import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

import { optionsOf } from '../../command.ts';
import { makeProgram } from '../../run.ts';
import { serveOptions } from '../../serve/options.ts';
import { filesOf } from './manifest.suite.ts';
import { isListed, setUpPod } from './pod-setup.ts';

const THREE = '--kubernetes 10.0.0.1 10.0.0.2 10.0.0.3';

function setUp(t: TestContext) {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-init-'));
  const dir = join(root, 'cluster');
  t.after(() => fs.rmSync(root, { recursive: true }));
  t.mock.method(console, 'log', () => {});
  const newFolder = (): string => fs.mkdtempSync(join(root, 'pod-'));
  let updates = 0;
  return {
    dir,
    /** Resolves with the new manifest. */
    async init(line: string): Promise<string> {
      const words = ['init', '--dir', dir, ...line.split(' ')];
      await makeProgram(() => {}).parseAsync(words, { from: 'user' });
      const file = join(dir, updates === 0 ? '.' : `update-${updates}`, 'quorlite.yaml');
      updates += 1;
      return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
    },
    optionsFile(text: string): string {
      const file = join(newFolder(), 'options.toml');
      fs.writeFileSync(file, text);
      return file;
    },
    /** Returns the folders that the kubelet gives a pod of that manifest. */
    podOf(manifest: string) {
      const folders = { manifest: newFolder(), config: newFolder(), state: newFolder() };
      for (const [name, text] of Object.entries(filesOf(manifest)))
        fs.writeFileSync(join(folders.manifest, name), text);
      return folders;
    },
  };
}

function nodeOptionsIn(folder: string) {
  const config = join(folder, 'quorlite.toml');
  return optionsOf({ options: serveOptions, envPrefix: 'NONE_' }, { config });
}

/** `node --test --test-update-snapshots` writes the golden file again. */
test('init --kubernetes writes the golden manifest, which only its user can read', async (t) => {
  const { dir, init } = setUp(t);
  process.env['ODD_TEXT'] = 'a: "b" #\u2028$(c) \\ é';
  const manifest = await init(
    `${THREE} --archive file:///mnt/backups/shop --pass-env ODD_TEXT --image example.com/q:1 ` +
      '--kubelet-dir /var/lib/k0s/kubelet/',
  );
  const masked = manifest
    .replaceAll(/-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g, '$1')
    .replaceAll(/"password": ".*"/g, '"password": "HASH"')
    .replaceAll(/\b[\da-f]{16,}\b/g, 'random');
  t.assert.fileSnapshot(masked, join(import.meta.dirname, '../../testdata/init-kubernetes.txt'), {
    serializers: [String],
  });
  assert.equal(fs.statSync(join(dir, 'quorlite.yaml')).mode & 0o777, 0o600);
  for (const secret of ['ca.key', 'prometheus-password'])
    assert(
      !Object.values(filesOf(manifest))
        .join()
        .includes(fs.readFileSync(join(dir, secret), 'utf8').trim()),
    );
});

test('a later manifest changes only what was asked, and restarts pods if needed', async (t) => {
  const { init, optionsFile } = setUp(t);
  const podsOf = (manifest: string): string => manifest.slice(manifest.indexOf('kind: DaemonSet'));
  const options = `--options ${optionsFile('scrub-rate = "1MiB"')}`;
  let before = await init(`--kubernetes 10.0.0.1 --archive s3://backups/shop ${options}`);
  for (const [line, expected] of [
    [options, ''],
    ['--image q:2', 'pods'],
    ['--renew', '10.0.0.1.pem'],
    ['--renew --name db.example.com', '10.0.0.1.pem 10.0.0.1.toml pods'],
    ['--new-secret', 'cluster-secret'],
    [`--options ${optionsFile('scrub-rate = "2MiB"')}`, 'options.toml pods'],
    ['--add 10.0.0.2', '10.0.0.1.toml 10.0.0.2.pem 10.0.0.2.toml'],
    ['--forget 10.0.0.2 --add 10.0.0.2', '10.0.0.2.pem'],
  ] as const) {
    const after = await init(line);
    const old: Record<string, string> = { ...filesOf(before), pods: podsOf(before) };
    const now: Record<string, string> = { ...filesOf(after), pods: podsOf(after) };
    const changed = Object.keys({ ...old, ...now }).filter((name) => old[name] !== now[name]);
    assert.equal(changed.toSorted().join(' '), expected, line);
    before = after;
  }
  assert.doesNotMatch(before, /bootstrap-expect/);
  assert.match(before, /archive-key = .*image: "q:2"/s);
});

test('a pod finds its files by an IPv6 address, beside a witness outside Kubernetes', async (t) => {
  const { dir, init, podOf } = setUp(t);
  const pod = podOf(await init('--kubernetes FD00:0::1 [fd00::2] --witness w.example.com'));
  const name = 'ip-10-0-0-1.eu-central-1.compute.internal';
  assert(!isListed({ name, address: 'fd00::3' }, pod));
  assert(isListed({ name, address: 'fd00::1' }, pod));
  assert.throws(() => setUpPod({ name: name + name, address: 'fd00::1' }, pod), /Shorten the name/);
  setUpPod({ name, address: 'fd00::1' }, pod);
  const founders = ['[fd00::1]:4002', '[fd00::2]:4002'];
  assert.partialDeepStrictEqual(nodeOptionsIn(pod.config), {
    id: name,
    csi: true,
    http: '[fd00::1]:4001',
    join: founders,
    bootstrapExpect: 2,
  });
  assert(new X509Certificate(fs.readFileSync(join(pod.config, 'node.pem'))).checkIP('fd00::1'));
  assert.equal(fs.statSync(join(pod.config, 'quorlite.toml')).mode & 0o77, 0);
  assert.partialDeepStrictEqual(nodeOptionsIn(join(dir, 'witness-3')), {
    id: 'witness-3',
    csi: false,
    role: 'witness',
    join: founders,
  });
});

test('a restore outlasts a new image, and its pod refuses the old data', async (t) => {
  const { init, podOf } = setUp(t);
  const machine = { name: 'a', address: '10.0.0.1' };
  const old = podOf(await init(`${THREE} --archive s3://backups/shop`));
  setUpPod(machine, old);
  fs.mkdirSync(join(old.state, 'data/journal'), { recursive: true });
  setUpPod(machine, old);
  assert.match(await init('--restore 10.0.0.1'), /^ {12}- \{ name: QUORLITE_RESTORE_REQUIRED, /m);
  const pod = { ...podOf(await init('--image q:2')), state: old.state };
  assert.throws(() => setUpPod(machine, pod), /belongs to quorlite-\w+, but this manifest is for/);
  fs.renameSync(join(pod.state, 'data'), join(pod.state, 'retired'));
  setUpPod(machine, pod);
  assert.partialDeepStrictEqual(nodeOptionsIn(pod.config), {
    restoreFrom: 's3://backups/shop',
    archiveKey: nodeOptionsIn(old.config).archiveKey,
    bootstrapExpect: 1,
  });
});

test('init refuses what does not apply to the platform, and writes nothing', async (t) => {
  const { dir, init, optionsFile } = setUp(t);
  for (const [line, message] of [
    ['--kubernetes worker-1', /INTERNAL-IP/],
    ['--kubernetes 127.0.0.1', /INTERNAL-IP/],
    ['--kubernetes 10.0.0.1 10.0.0.1', /given twice/],
    ['--kubernetes 10.0.0.1 fd00::2', /mix IPv4 and IPv6/],
    ['10.0.0.1 --image q:1', /only for a cluster of --kubernetes/],
    [`${THREE} --containers`, /--containers does not apply/],
    [`${THREE} -- go`, /Kubernetes runs the command/],
    [`${THREE} --run-as ann`, /only for a --witness/],
    [`${THREE} --image q:1\nkind:`, /a tag or a digest/],
    [`${THREE} --kubelet-dir kubelet`, /absolute path/],
    [`${THREE} --archive file:///backups`, /folder \/ collides/],
    [`${THREE} --options ${optionsFile('id = "a"')}`, /init sets id itself/],
    [`${THREE} --options ${optionsFile('leave-on-stop = true')}`, /would delete its data/],
    [`${THREE} --options ${optionsFile('functions = "/opt/f.js"')}`, /cannot see the file/],
  ] as const) {
    await assert.rejects(init(line), message);
    assert(!fs.existsSync(dir), line);
  }
  await init('10.0.0.1');
  await assert.rejects(init('--kubernetes --restore 10.0.0.2'), /installed machines/);
});

// Tier: long

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';

import { must } from '../../../src/base/pure/assert.ts';
import { callPlugin } from '../../../src/volume/attach/plugin/engine.suite.ts';
import { processTests, sh } from '../../volume/volume-test.ts';
import { VOTERS } from '../0.4/setup.ts';
import { APPLICATION, killMachines } from '../0.5/machines.ts';
import { restoreData } from '../data.ts';
import { address, type Site } from '../site.ts';

const test = processTests(import.meta.filename, 'setpriv --reuid 65534 true');

test("the SQL servers of release 0.6's init run, and their folder takes updates", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await restore(stack);
  await startServices(site, 'sql', VOTERS);
  await site.eventually(() => site.run(['shell', '--command', 'CREATE TABLE IF NOT EXISTS t (x)']));
  const certificate = new X509Certificate(fs.readFileSync(site.path('n1/etc/quorlite/node.pem')));
  assert.ok(certificate.checkHost('db.example.com'));

  await site.run(['init', '--dir', 'sql', '--drop-old-secret']);
  await site.run(['init', '--dir', 'sql', '--add', '127.0.0.5']);
  const options = await sh(site.path('sql'), 'cat update-*/n5/quorlite.toml');
  assert.match(options, /election-timeout = "3s"/);
  assert.doesNotMatch(options, /127\.0\.0\.4/);
});

test("two machines and a witness of 0.6's init run an application as its user", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await restore(stack);
  // That user may be unable to reach Node where it is installed.
  const node = 'node_modules/.bin/node';
  await sh(
    site.directory,
    `chmod 755 .; touch ${node}; mount --bind '${process.execPath}' ${node}`,
  );
  // The application gets no NODE_OPTIONS, so its port, which comes after these, is not shifted.
  site.env['SHIFT_PORTS'] = site.env['SHIFT_PORTS']?.replace(',16,', ',14,');
  await startServices(site, 'witness', VOTERS);
  await site.eventually(() => site.json(11, 'POST /first', 'content'));
  assert.match((await site.run(['volume', 'ls', 'uploads'])).stdout, /65534:65534 .*\/first/);
  const environment = 'cat /proc/$(pgrep -u 65534 -f application.mjs)/environ';
  assert.match(await sh('/', environment), /GREETING=hello/);
  await site.eventually(async () =>
    assert.match((await site.run(['cluster', 'list'])).stdout, /n3 .*witness/),
  );
});

test("one machine of 0.6's init writes an archive, which its successor restores", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await restore(stack);
  const { options } = JSON.parse(fs.readFileSync(site.path('single/cluster.json'), 'utf8'));
  fs.mkdirSync(site.path('archive'));
  await startServices(site, 'single', [1]);
  await site.eventually(() => site.json(11, 'POST /first', 'content'));
  const stored = await site.json(11, 'GET /');
  // The upload is in the archive once a later one has begun to arrive there.
  await site.json(11, 'POST /second', 'content');
  site.env['QUORLITE_ARCHIVE_KEY'] = options['archive-key'];
  await site.eventually(async () => {
    using folder = fs.mkdtempDisposableSync(site.path('export-'));
    await site.run(['volume', 'export', folder.path, '--from', `file://${site.path('archive')}`]);
    fs.accessSync(`${folder.path}/uploads/second`);
  });
  site.env['QUORLITE_ARCHIVE_KEY'] = undefined;
  await killMachines(site);

  await startServices(site, 'restored', [2]);
  assert.partialDeepStrictEqual(await site.eventually(() => site.json(11, 'GET /')), stored);
  await site.run(['init', '--dir', 'restored', '--add', '127.0.0.3']);
  assert.match(await sh(site.path('restored'), 'cat update-*/n3/node.env'), /REGION="north"/);
});

test("a machine of release 0.6's init --containers gives volumes to an engine", async () => {
  await using stack = new AsyncDisposableStack();
  const site = await restore(stack);
  await startServices(site, 'containers', [1]);
  const plugin = { socket: site.path('n1.sock') };
  await site.eventually(() => site.run(['volume', 'list']));
  await site.run(['volume', 'create', 'shop']);
  await site.eventually(() => callPlugin(plugin, 'Create', { Name: 'shop' }));
  const { Mountpoint } = await callPlugin(plugin, 'Mount', { Name: 'shop', ID: 'first' });
  await sh(String(Mountpoint), 'echo hello > greeting');
  await callPlugin(plugin, 'Unmount', { Name: 'shop', ID: 'first' });
  assert.equal((await site.run(['volume', 'cat', 'greeting'])).stdout, 'hello\n');
});

async function restore(stack: AsyncDisposableStack): Promise<Site> {
  const [site] = await restoreData('0.6', 'init');
  stack.use(site);
  stack.defer(() => killMachines(site));
  return site;
}

/** Starts machines of the cluster in the folder `form`, and directs the site's commands to it. */
async function startServices(site: Site, form: string, machines: readonly number[]): Promise<void> {
  // The nodes get renewed certificates, because the kept ones expire.
  await site.run(['init', '--dir', form, '--renew']);
  for (const n of machines) startService(site, form, n);
  site.env['QUORLITE_USER'] = await sh(site.path(form), '. ./client.env; echo "$QUORLITE_USER"');
  site.env['QUORLITE_CA'] = site.path(`n${machines[0]}/etc/quorlite/ca.crt`);
  site.env['QUORLITE_URL'] = `https://${address(1)}`;
}

/** Installs a machine's files under the folder `nN`, and runs the command of its unit. */
function startService(site: Site, form: string, n: number): void {
  const root = site.path(`n${n}`);
  const etc = `${root}/etc/quorlite`;
  for (const folder of fs.globSync(site.path(`${form}/**/n${n}`)).sort())
    fs.cpSync(folder, etc, { recursive: true });
  fs.cpSync(APPLICATION, `${root}/srv/app/application.mjs`);
  const relocated = (name: string): string =>
    fs
      .readFileSync(`${etc}/${name}`, 'utf8')
      .replaceAll(/\/(?:etc|var|srv)\//g, `${root}$&`)
      .replaceAll(`${root}/srv/archive`, site.path('archive'))
      .replace('/run/docker/plugins/quorlite.sock', `${root}.sock`);
  fs.writeFileSync(`${etc}/quorlite.toml`, relocated('quorlite.toml'));
  const line = /^ExecStart=\S+ quorlite (.*)/m.exec(relocated('quorlite.service'))?.[1];
  site.startIn(`n${n}/srv/app`, must(line, () => 'The unit has no command').split(' '));
}

// Tier: long

// The calls of kubelet against a real node. test/services/kubernetes has real pods.

import assert from 'node:assert/strict';
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';

import { until } from '../cluster/nodes.ts';
import { MAIN } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { FakeKubelet, FOLDER } from './kubelet.ts';
import { holds, logs, processTests, sh, startContainer } from './volume-test.ts';

const test = processTests(import.meta.filename);

interface VolumeStats {
  readonly usage: readonly Record<'unit' | 'total' | 'used', string>[];
  readonly volume_condition: { readonly abnormal: boolean; readonly message: string };
}

/** Runs quorlite in a new mount namespace, as each start of its container does. */
const IN_CONTAINER = `process.execve('/usr/bin/unshare', [
  'unshare', '--mount', '--propagation', process.env.PROPAGATION ?? 'unchanged',
  process.execPath, ${JSON.stringify(MAIN)}, ...process.argv.slice(2),
], process.env);`;

/** Runs quorlite, and fails as soon as that loads gRPC or the driver. */
const WITHOUT_DRIVER = `import { registerHooks } from 'node:module';
registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const isDriver = /function (startCsiDriver|startClaims|startFailover|connectInCluster)\\b/;
    if (url.includes('/@grpc/') || isDriver.test(loaded.source)) throw new Error('Loaded ' + url);
    return loaded;
  },
});
await import('${pathToFileURL(MAIN).href}');`;

async function prepare(machines: Machines, script: string): Promise<FakeKubelet> {
  // The test itself may run in a pod.
  delete process.env['KUBERNETES_SERVICE_HOST'];
  machines.scripts[0] = machines.path(0, 'start.mjs');
  writeFileSync(machines.path(0, 'start.mjs'), script);
  await sh('/', 'mount -t tmpfs none /mnt; mount --make-shared /mnt');
  return new FakeKubelet('/mnt/kubelet');
}

test('pods share a volume, each with its own flags, and the rest is refused', async () => {
  await using machines = await Machines.make(1);
  const kubelet = await prepare(machines, IN_CONTAINER);
  const node = machines.start(0, kubelet.flags, null);
  assert.partialDeepStrictEqual(await kubelet.register(), { endpoint: kubelet.socket });
  await logs(node, /has no service account/);
  await createVolumes(machines, ['shop'], { maxBytes: 2 ** 26 });
  const writer = await kubelet.publish('writer');
  await sh(writer, 'mkdir -m 700 d; echo true > d/run; chmod 700 d/run');
  // kubelet repeats its calls after a restart.
  await kubelet.publish('writer');
  const reader = await kubelet.publish('reader', { mount_flags: ['noexec'] }, { readonly: true });
  assert.equal(await sh(reader, 'cat d/run'), 'true');
  await assert.rejects(sh(reader, 'touch new'), /Read-only file system/);
  await assert.rejects(sh(reader, 'd/run'), /Permission denied/);
  await sh(writer, 'd/run');

  const { usage } = await kubelet.ask<VolumeStats>('NodeGetVolumeStats', 'reader');
  assert.partialDeepStrictEqual(usage, [
    { unit: 'BYTES', total: String(2 ** 26) },
    { unit: 'INODES' },
  ]);
  assert.ok(Number(usage[1].total) > 0);
  await checkRefusals(kubelet);
  await checkGroup(kubelet, writer);
  for (const pod of ['writer', 'reader', 'reader', 'group', 'same-group'])
    await kubelet.ask('NodeUnpublishVolume', pod);
  assert.equal(existsSync(writer), false);
  assert.equal(await sh('/', 'grep -c /mnt/kubelet /proc/self/mountinfo || true'), '0');

  const { ino } = statSync(kubelet.registrationSocket);
  await kubelet.call('NotifyRegistrationStatus', { error: 'the API server is down' });
  await holds('/', `test "$(stat -c %i ${kubelet.registrationSocket})" -ne ${ino}`);
  await logs(node, /the API server is down/);
});

async function checkRefusals(kubelet: FakeKubelet): Promise<void> {
  const using = (change: object): object => ({ volume_capability: { ...FOLDER, ...change } });
  const again = (change: object): object => ({
    ...using(change),
    target_path: kubelet.targetOf('writer'),
  });
  const refusals: [fields: object, error: RegExp][] = [
    [using({ mount: null }), /FAILED_PRECONDITION.*Use volumeMode: Filesystem/],
    [using({ access_mode: { mode: 5 } }), /FAILED_PRECONDITION.*Use ReadWriteOnce/],
    [using({ access_mode: { mode: 6 } }), /FAILED_PRECONDITION.*ReadWriteOncePod/],
    [using({ mount: { fs_type: 'ext4' } }), /FAILED_PRECONDITION.*Remove fsType/],
    [using({ mount: { mount_flags: ['ro,key=secret'] } }), /option "key" is not supported/],
    [using({ mount: { volume_mount_group: '-1' } }), /INVALID_ARGUMENT.*fsGroup must be a number/],
    [{ volume_context: { 'csi.storage.k8s.io/ephemeral': 'true' } }, /an inline volume/],
    [{ volume_id: 'shpo' }, /NOT_FOUND.*no volume "shpo"/],
    [{ volume_id: '../shop' }, /NOT_FOUND/],
    [{ target_path: '/mnt/other/mount' }, /--kubelet-dir/],
    [{ target_path: `${kubelet.targetOf('writer')}/d/mount` }, /is not a pod's folder/],
    [{ target_path: kubelet.targetOf('reader') }, /ALREADY_EXISTS/],
    [again({ mount: { mount_flags: ['noexec'] } }), /ALREADY_EXISTS/],
    [again({ mount: { volume_mount_group: '7' } }), /ALREADY_EXISTS/],
    [again({ access_mode: { mode: 6 } }), /ALREADY_EXISTS/],
  ];
  for (const [fields, error] of refusals)
    await assert.rejects(kubelet.publish('refused', {}, fields), error);
  assert.equal(existsSync(kubelet.targetOf('refused')), false);
}

async function checkGroup(kubelet: FakeKubelet, folder: string): Promise<void> {
  await sh(
    folder,
    `umask 77; chmod 755 .; mkdir /mnt/outside; ln -s /mnt/outside link; touch $'d/\\xff' done
     chgrp 7 done; chmod 660 done; touch setuid; chmod 4770 setuid`,
  );
  const doneBefore = await sh(folder, 'stat -c %z done');
  await kubelet.publish('group', { volume_mount_group: '7' });
  assert.equal(
    await sh(folder, `echo $(stat -c %g:%a . d d/run d/$'\\xff' link /mnt/outside)`),
    '7:2775 7:2770 7:760 7:660 7:777 0:700',
  );
  assert.equal(await sh(folder, 'stat -c %z done'), doneBefore);
  assert.equal(await sh(folder, 'stat -c %g:%a setuid'), '7:4770');
  await sh(folder, 'umask 77; touch d/key');
  await kubelet.publish('same-group', { volume_mount_group: '7' });
  assert.equal(await sh(folder, 'stat -c %g:%a d/key'), '7:600');
}

test('the end of a node kills only its pods, and leaves them no bare folder', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const kubelet = await prepare(machines, IN_CONTAINER);
  machines.start(0, kubelet.flags, null);
  await kubelet.register();
  await createVolumes(machines, ['shop']);
  const first = await kubelet.publish('first');
  const seenByAgent = first.replace('/mnt', 'in');
  startContainer(home, '--rbind /mnt', `echo $$ > ${seenByAgent}/agent; exec sleep 601`);
  startContainer(home, `--bind ${first}`, 'echo $$ > in/pod; exec sleep 602');
  await holds(home, "pgrep -fx 'sleep 601'; pgrep -fx 'sleep 602'");

  await machines.kill(0);
  await holds(home, "! pgrep -fx 'sleep 602'");
  const node = machines.start(0, kubelet.flags, null);
  await kubelet.register();
  assert.deepEqual(readdirSync(`${kubelet.root}/plugins/csi.quorlite/quorlite-csi-mounts`), []);
  await assert.rejects(kubelet.publish('first'), /UNAVAILABLE.*restarted.*Delete the pod/);
  await assert.rejects(sh(home, `touch ${first}/new`), /not connected/);
  const stats = await kubelet.ask<VolumeStats>('NodeGetVolumeStats', 'first');
  assert.equal(stats.volume_condition.abnormal, true);
  // An operator may remove a dead mount by hand.
  await sh(home, `umount -l ${first}`);
  await assert.rejects(sh(home, `touch ${first}/new`), /Read-only file system/);

  // A reboot leaves an empty folder.
  await sh(home, `mkdir -p ${kubelet.targetOf('second')}`);
  const second = await kubelet.publish('second');
  await kubelet.ask('NodeUnpublishVolume', 'first');
  assert.equal(await sh(second, 'cat agent'), await sh(home, "pgrep -fx 'sleep 601'"));
  rmSync(kubelet.registrationSocket);
  await kubelet.register();
  node.signal('SIGTERM');
  assert.equal((await node.ended()).code, 0);
  await assert.rejects(sh(home, `touch ${second}/new`), /not connected/);
  assert.equal(existsSync(kubelet.registrationSocket), false);

  machines.environments[0] = { PROPAGATION: 'slave' };
  const { stderr } = await machines.start(0, kubelet.flags, null).ended();
  assert.match(stderr, /Cannot use --csi: .*mountPropagation: Bidirectional/);
});

test('a node loads the driver only with --csi', async () => {
  await using machines = await Machines.make(1);
  const kubelet = await prepare(machines, WITHOUT_DRIVER);
  const node = machines.start(0, ['--volume-plugin', 'q.sock'], null);
  await until('the plugin', () => existsSync(machines.path(0, 'q-mounts')) || null);
  node.signal('SIGTERM');
  assert.equal((await node.ended()).code, 0);
  assert.match((await machines.start(0, kubelet.flags, null).ended()).stderr, /Loaded file:/);
});

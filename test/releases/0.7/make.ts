// Writes the files of data/ that are missing, with release 0.7 itself. As root:
//
//   unshare --mount --net --pid --fork --mount-proc node test/releases/0.7/make.ts

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

import type {
  PersistentVolume,
  PersistentVolumeClaim,
} from '../../../src/volume/kubernetes/api/objects.ts';
import { sh } from '../../volume/volume-test.ts';
import { archiveOf, commit, contentOf, startAlone, stop, VOTERS } from '../0.4/setup.ts';
import { killMachines } from '../0.5/machines.ts';
import { describeVolume, mount, volumeCommand, WITNESS } from '../0.6/nodes.ts';
import { makeData } from '../data.ts';
import { address, type Site } from '../site.ts';
import { claimKey, KUBELET_DIRECTORY, MACHINE_IP, OneMachineKubernetes } from './kubernetes.ts';
import * as setup from './setup.ts';

const { ITEMS, killForPack, listSettings, startWithArchive, startWithWitness, writesOf } = setup;

/** A machine of Kubernetes that was killed while a pod used the claim `data`. */
export interface KeptClaims {
  /** The entries of each claim. `clone` is still bound, and the last two are deleted. */
  readonly entries: Readonly<Record<'data' | 'clone' | 'retained' | 'dropped', readonly string[]>>;
  readonly claims: readonly PersistentVolumeClaim[];
  readonly persistentVolumes: readonly PersistentVolume[];
  readonly settings: readonly object[];
  readonly endMs: number;
}

/** A single node, on which version 2.1.0 of a command has held `shop` and `wiki` together. */
export interface KeptSettings {
  readonly settings: readonly object[];
  readonly endMs: number;
}

/** The standby n1 and the witness. Only the witness has the last writes of n2, which is lost. */
export interface KeptHandoff {
  readonly content: setup.ShopContent;
  /** The rows of the database `copy`, which was forked while n1 was away. */
  readonly copy: string;
  readonly endMs: number;
}

/**
 * n1, which was behind the archive when it was recovered, and the members n2 and n3 that it has
 * replaced. The folder `unstarted` has n1 and the archive as `recover` left them.
 */
export interface KeptRecovery {
  /** What the lost cluster had in the end. */
  readonly before: setup.ShopContent;
  /** What n1 had when it was killed. */
  readonly after: setup.ShopContent;
  readonly endMs: number;
}

/** Longer than a volume and the archive delay any change. */
const SETTLE_MS = 4000;

await sh('/', 'ip link set lo up');
await makeData('0.7', {
  settings: makeSettings,
  recovered: makeRecovered,
  kubernetes: makeKubernetes,
  witness: makeWitness,
});

async function makeSettings(site: Site): Promise<KeptSettings> {
  await using _ = { [Symbol.asyncDispose]: () => killForPack(site) };
  site.env['QUORLITE_URL'] = `http://${address(1)}`;
  startAlone(site, 1, 'n1');
  await site.ready(1);
  await site.json(1, 'POST /databases/strict/create', { doubleQuotedStrings: false });
  await commit(site, 'strict', 'abc', ITEMS, 'CREATE INDEX by_hash ON item (crypto_md5(value))');
  const local = '--cache cache --exclude logs --accept-local logs';
  await volumeCommand(site, `create shop --owner 1234:5678 --max-size 1GiB ${local}`);
  await volumeCommand(site, 'create wiki');
  fs.writeFileSync(site.path('VERSION'), '2.1.0\n');
  const script = `cd mounts/shop; mkdir -p cache logs
    for file in note cache/entry logs/line ../wiki/page; do echo $file > $file; done`;
  const both = '--volume mounts/shop=shop --volume mounts/wiki=wiki';
  const line = `volume mount ${both} --data n1 --app-version-file VERSION -- sh -ec`;
  await site.run([...line.split(' '), script]);
  await volumeCommand(site, 'fork shop trial --app-version 1.0.0');
  return { settings: await listSettings(site), endMs: Date.now() };
}

async function makeRecovered(site: Site): Promise<KeptRecovery> {
  await using _ = { [Symbol.asyncDispose]: () => killForPack(site) };
  fs.mkdirSync(site.path('archive'));
  const [survivor] = VOTERS.map((n) => startWithArchive(site, n));
  const folder = await createShop(site);
  await stop(survivor);
  const before = await write(site, 2, folder, 'missed');
  await killForPack(site);

  await site.run(['recover', '--data', 'n1', '--archive', archiveOf(site), '--yes']);
  await sh(site.directory, 'mkdir unstarted; cp -a n1 archive unstarted');
  startWithArchive(site, 1);
  await site.ready(1);
  const after = await write(site, 1, await mount(site, 'shop', 1), 'recovered');
  return { before, after, endMs: Date.now() };
}

/** The keys in the folder `cluster` are used nowhere else. */
async function makeKubernetes(site: Site): Promise<KeptClaims> {
  await using stack = new AsyncDisposableStack();
  stack.defer(() => killForPack(site));
  const portOf = (number: number): string => new URL(`http://${address(number)}`).port;
  fs.mkdirSync(site.path('backups/archive'), { recursive: true });
  fs.writeFileSync(site.path('options.toml'), 'election-timeout = "3s"\n');
  const init = [
    `init --dir cluster --kubernetes ${MACHINE_IP} --kubelet-dir ${KUBELET_DIRECTORY}`,
    `--http-port ${portOf(1)} --peer-port ${portOf(2)} --options options.toml`,
    '--archive file:///srv/archive --image example.com/quorlite:0.7.0',
  ];
  await site.run(init.join(' ').split(' '));
  const kubernetes = await OneMachineKubernetes.start(stack, site);
  await kubernetes.startPod('cluster/quorlite.yaml');
  const fill = async (claim: string): Promise<string[]> => {
    const folder = await kubernetes.mount(claim);
    await sh(folder, writesOf(claim));
    return await describeVolume(folder);
  };

  const annotations = { 'csi.quorlite/cache': 'cache', 'csi.quorlite/owner': '1234:5678' };
  kubernetes.createClaim('data', {}, annotations);
  kubernetes.createClaim('retained', { storageClassName: 'retained' });
  kubernetes.createClaim('dropped');
  const data = await fill('data');
  kubernetes.createClaim('clone', { dataSource: { kind: 'PersistentVolumeClaim', name: 'data' } });
  const clone = await fill('clone');
  const retained = await fill('retained');
  const dropped = await fill('dropped');
  for (const claim of ['clone', 'retained', 'dropped']) await kubernetes.unmount(claim);
  await kubernetes.growClaim('data', '2Gi');
  kubernetes.objects.delete('PersistentVolumeClaim', claimKey('retained'));
  await kubernetes.deleteClaim('dropped');
  await pause(SETTLE_MS);
  return {
    entries: { data, clone, retained, dropped },
    claims: kubernetes.objects.list('PersistentVolumeClaim'),
    persistentVolumes: kubernetes.objects.list('PersistentVolume'),
    settings: await listSettings(site),
    endMs: Date.now(),
  };
}

async function makeWitness(site: Site): Promise<KeptHandoff> {
  await using _ = { [Symbol.asyncDispose]: () => killForPack(site) };
  site.env['QUORLITE_URL'] = `http://${address(2)}`;
  const [standby] = VOTERS.map((n) => startWithWitness(site, n));
  const folder = await createShop(site);
  await stop(standby);
  await write(site, 2, folder, 'filed');
  await site.json(2, 'POST /databases/main/fork?to=copy');
  // The witness then has these writes in the files of its handoff, and the later ones in its log.
  for (const name of ['main', 'quorlite-volume-shop', 'shop.app'])
    await site.json(WITNESS, `POST /snapshot?db=${name}`);
  const content = await write(site, 2, folder, 'logged');
  assert.notDeepEqual(fs.globSync(site.path('n3/handoff/*.log')), []);
  const copy = await contentOf(site, 'copy', 2);
  await killMachines(site);
  fs.rmSync(site.path('n2'), { recursive: true });
  return { content, copy, endMs: Date.now() };
}

/** Gives three new nodes their first writes, and returns the folder of `shop` on n2. */
async function createShop(site: Site): Promise<string> {
  await site.ready(...VOTERS);
  await site.eventually(() => volumeCommand(site, 'create shop'));
  const folder = await mount(site, 'shop', 2);
  await write(site, 2, folder, 'first');
  return folder;
}

/** Adds `word` to `main`, and to the volume that node `n` has mounted. */
async function write(
  site: Site,
  n: number,
  folder: string,
  word: string,
): Promise<setup.ShopContent> {
  await site.json(n, 'POST /db/execute', [ITEMS, ['INSERT INTO item (value) VALUES (?)', word]]);
  await sh(folder, writesOf(word));
  const shop = await describeVolume(folder);
  await pause(SETTLE_MS);
  return { main: await contentOf(site, 'main', n), shop };
}

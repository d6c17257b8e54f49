// Tier: service

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { ROOT } from '../../../scripts/root.ts';
import { HttpApi, PASSWORD } from '../volumes/application.ts';
import { importDockerfileImages } from './harness/dockerfile-images.ts';
import { eventually, Kubernetes, MACHINES } from './harness/kubernetes.ts';
import { addLocalVolume } from './harness/objects.ts';

const SERVERS = join(ROOT, 'deploy/kubernetes/quorlite.yaml');
const APPLICATION = join(ROOT, 'deploy/run/kubernetes.yaml');

const SECRET = randomBytes(32).toString('hex');
const LOGIN = `admin:${PASSWORD}`;
const USERS = JSON.stringify([
  { username: 'admin', password: PASSWORD, perms: ['all'] },
  { username: '*', perms: ['ready'] },
]);

const api = new HttpApi({ authorization: `Basic ${btoa(LOGIN)}` });
const kube = await Kubernetes.open();
before(() => importDockerfileImages(kube));
after(() => kube[Symbol.asyncDispose]());

test('the API server accepts both manifests, and refuses a misspelled field', async () => {
  for (const file of [SERVERS, APPLICATION]) {
    const output = await kube.kubectl(
      'apply',
      '--dry-run=server',
      '--warnings-as-errors',
      '-f',
      file,
    );
    assert.equal(output.match(/ created /g)?.length, 4);
    const misspelled = fs.readFileSync(file, 'utf8').replace('preStop', 'prestop');
    await assert.rejects(kube.apply(misspelled), /unknown field .*prestop/);
  }
});

test('quorlite.yaml serves SQL, and keeps it when all pods get new addresses', async () => {
  const manifest = fs.readFileSync(SERVERS, 'utf8');
  const url = await install('quorlite', manifest, { 'cluster-secret': SECRET });
  await answerOf(`${url}/readyz`);
  const statements = ['CREATE TABLE note (text)', "INSERT INTO note VALUES ('kept')"];
  await api.send('POST', `${url}/db/execute`, statements);
  await kube.kubectl('exec', 'quorlite-0', '--', 'quorlite', 'doctor', 'cluster', '--user', LOGIN);

  await kube.kubectl('delete', 'pods', '-l', 'app=quorlite');
  await kube.rolledOut('statefulset/quorlite');
  assert.match(await answerOf(`${url}/db/query?q=SELECT+text+FROM+note`), /\[\["kept"\]\]/);
  await kube.kubectl('delete', '-f', SERVERS);
});

test('kubernetes.yaml runs an application, and keeps its notes through a rollout', async () => {
  // The manual gives these changes for a cluster without a device plugin.
  const manifest = fs
    .readFileSync(APPLICATION, 'utf8')
    .replace(', example.com/fuse: 1', '')
    .replace(/ +(?=readOnlyRootFilesystem)/, '$&privileged: true\n$&');
  const url = await install('app', manifest, { 'secret.toml': `cluster-secret = '${SECRET}'` });
  await answerOf(url);
  await api.send('POST', `${url}/kept`);

  await kube.kubectl('rollout', 'restart', 'statefulset/app');
  await kube.rolledOut('statefulset/app');
  assert.match(await answerOf(url), /^user 10001, capabilities 0: kept( bye)+$/);
});

/** Starts the StatefulSet `name` with a disk on each machine, and returns its Service's URL. */
async function install(name: string, manifest: string, secrets: object): Promise<string> {
  for (const [at, machine] of MACHINES.entries())
    await addLocalVolume(kube, { claim: `data-${name}-${at}`, machine });
  const stringData = { ...secrets, 'users.json': USERS };
  await kube.apply([{ apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData }]);
  await kube.apply(manifest);
  await kube.rolledOut(`statefulset/${name}`);
  return await kube.urlOf(name);
}

async function answerOf(url: string): Promise<string> {
  const { bytes } = await eventually(url, () => api.send('GET', url).catch(() => null));
  return bytes.toString();
}

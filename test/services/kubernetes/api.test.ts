// Tier: service

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { Kubernetes } from './harness/kubernetes.ts';

test('the client works with a real API server, which behaves like the fake', async (t) => {
  await using kube = await Kubernetes.open();
  await using cleanup = new AsyncDisposableStack();
  // A server that has started on an empty etcd still has every version, so none would be too old.
  await kube.control('stop-api');
  await kube.control('start-api');
  const { namespace } = kube;
  const kubectl = (line: string) => kube.kubectl(...line.split(' '));
  const subject = `--serviceaccount=${namespace}:default`;
  for (const [kind, verbs] of [
    ['clusterrole', 'list,watch'],
    ['role', 'get,create,patch,delete'],
  ]) {
    await kubectl(`create ${kind} ${namespace} --verb=${verbs} --resource=pods,pods/status,events`);
    await kubectl(`create ${kind}binding ${namespace} --${kind}=${namespace} ${subject}`);
    cleanup.defer(async () => void (await kubectl(`delete ${kind},${kind}binding ${namespace}`)));
  }
  const account = cleanup.use(fs.mkdtempDisposableSync(join(kube.folder, 'account-'))).path;
  fs.writeFileSync(`${account}/token`, await kubectl('create token default'));
  fs.writeFileSync(
    `${account}/ca.crt`,
    await kubectl('get configmap kube-root-ca.crt -o jsonpath={.data.ca\\.crt}'),
  );
  const server = new URL(await kubectl('config view -o jsonpath={.clusters[0].cluster.server}'));
  const program = [process.execPath, join(import.meta.dirname, 'api-checks.ts')];
  const output = await kube.control(
    'in',
    ...program,
    server.hostname,
    server.port,
    account,
    namespace,
  );
  t.diagnostic(output);
  assert.match(output, /names a missing right$/);
});

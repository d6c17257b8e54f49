// node --expose-gc bench/kubernetes/pod-cache.ts
// Measures a cache of 10,000 pods. The mock server shares the process, so its work counts too.

import { MockApiServer } from '../../src/volume/kubernetes/api/mock-server.suite.ts';

const PODS = 10_000;

const VARIABLES = Array.from({ length: 60 }, (_, at) => ({
  name: `SETTING_${at}`,
  value: `value-of-setting-${at}`,
}));
const OWNED = Object.fromEntries(
  VARIABLES.map(({ name }) => [`k:{"name":"${name}"}`, { '.': {}, 'f:name': {}, 'f:value': {} }]),
);
const POD = JSON.stringify({
  metadata: {
    name: 'web-6d4cf56db6-NUMBER',
    namespace: 'shop',
    uid: '71af09c2-0000-4000-8000-00000000NUMBER',
    resourceVersion: 'NUMBER',
    creationTimestamp: '2026-01-01T00:00:00Z',
    labels: { app: 'web' },
    ownerReferences: [
      { kind: 'ReplicaSet', name: 'web-6d4cf56db6', uid: 'NUMBER', controller: true },
    ],
    managedFields: [{ manager: 'kube-controller-manager', fieldsV1: OWNED }],
  },
  spec: {
    nodeName: 'm1',
    containers: [{ name: 'web', image: 'web:1', env: VARIABLES }],
    volumes: [
      { name: 'data', persistentVolumeClaim: { claimName: 'data-NUMBER' } },
      { name: 'kube-api-access', projected: { sources: [] } },
    ],
  },
  status: { phase: 'Running' },
});

using mock = new MockApiServer();
const api = await mock.start();
const heapBefore = heapMiB();
const pagesMs: number[] = [];
const synced = Promise.withResolvers<void>();
const cache = api.watch('Pod', mock.scope, { onChange: synced.resolve });
let call = await mock.next();
while (!call.query.has('watch')) {
  const before = process.threadCpuUsage();
  call.response.end(pageOf(call.query));
  call = await mock.next();
  const { user, system } = process.threadCpuUsage(before);
  pagesMs.push((user + system) / 1000);
}
call.response.writeHead(200);
await synced.promise;
console.log(`heap: ${(heapMiB() - heapBefore).toFixed(1)} MiB`);
console.log(`pods: ${cache.list().length}, of ${POD.length} bytes each`);
console.log(`CPU: ${pagesMs.reduce((sum, ms) => sum + ms).toFixed(0)} ms`);
console.log(`CPU of the slowest page: ${Math.max(...pagesMs).toFixed(0)} ms`);

function pageOf(query: URLSearchParams): string {
  const start = Number(query.get('continue'));
  const end = Math.min(PODS, start + Number(query.get('limit')));
  const items = Array.from({ length: end - start }, (_, at) =>
    POD.replaceAll('NUMBER', String(start + at)),
  );
  const metadata = { resourceVersion: '1', continue: end === PODS ? '' : String(end) };
  return `{"metadata":${JSON.stringify(metadata)},"items":[${items.join()}]}`;
}

function heapMiB(): number {
  if (globalThis.gc === undefined) throw new Error('Run this benchmark with --expose-gc');
  globalThis.gc();
  return process.memoryUsage().heapUsed / 2 ** 20;
}

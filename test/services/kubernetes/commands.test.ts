// Tier: service

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { DAEMON_SET, ensureDriver } from './harness/driver.ts';
import { eventually, Kubernetes, WAIT_SECONDS } from './harness/kubernetes.ts';

const CLAIM = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data }
spec:
  storageClassName: quorlite
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
`;

test('commands fill, read and bring back a volume by the name of its claim', async (t) => {
  await using kube = await Kubernetes.open();
  await ensureDriver(kube);
  const claim = `${kube.namespace}/data`;
  const folder = `/tmp/${kube.namespace}`;
  const sh = async (script: string): Promise<string> => {
    const output = await kube.kubectl('exec', ...DAEMON_SET, '--', 'sh', '-ec', script);
    t.diagnostic(`$ ${script}\n${output}`);
    return output;
  };
  const bind = async (): Promise<void> => {
    await kube.apply(CLAIM);
    await kube.kubectl(
      'wait',
      'pvc/data',
      '--for=jsonpath={.status.phase}=Bound',
      `--timeout=${WAIT_SECONDS}s`,
    );
  };
  await bind();
  await sh(`quorlite volume mount ${claim} ${folder}; echo kept > ${folder}/file
    quorlite volume unmount ${claim} ${folder}; rmdir ${folder}`);
  assert.match(await sh(`quorlite volume compact ${claim}`), /^Moved /);
  assert.match(await sh(`! quorlite volume drop ${claim} 2>&1`), /kubectl .* delete pvc data/);
  await kube.kubectl('delete', 'pvc/data');
  await eventually('the drop', async () =>
    (await sh('quorlite volume list --dropped')).includes(claim),
  );
  await sh(`quorlite volume undrop ${claim}`);
  await bind();
  assert.equal(await sh(`quorlite volume cat ${claim} file`), 'kept');
});

// Tier: service

// Compares the live objects with the applied files after each kind of update, and checks which
// kubelets can read the Secret. The machines lack the image, so no node runs.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { checkout } from '../../../scripts/release/checkout.ts';
import { ROOT } from '../../../scripts/root.ts';
import { nullIf } from '../../../src/base/system/failures.ts';
import { NAMESPACE } from '../../../src/cli/init/kubernetes/daemon-set.ts';
import { STORAGE_LABEL } from '../../../src/cli/init/kubernetes/pod-files.ts';
import { EXCLUDED_LABEL, PROTECTED_LABEL } from '../../../src/volume/kubernetes/names.ts';
import { releaseOf } from '../../releases/releases.ts';
import { CHART_PAGES, GuideReader, MANIFEST_PAGES, NEWEST_UPDATE } from './harness/guide-reader.ts';
import { eventually, Kubernetes } from './harness/kubernetes.ts';

const KUBECTL = `kubectl -n ${NAMESPACE}`;
const MANIFEST = `${NEWEST_UPDATE}/quorlite.yaml`;
const SECRET = `${NEWEST_UPDATE}/secret.yaml`;
const CHART_FILES = `<(cat ${SECRET}; helm get manifest quorlite -n ${NAMESPACE})`;
const HELM_UPGRADE = `helm upgrade quorlite quorlite-doc/deploy/helm -n ${NAMESPACE}`;

/** The guides label three machines. Here, m3 is the one that must get nothing. */
const TWO_MACHINES = { 'm1 m2 m3': 'm1 m2' };

test('updates leave nothing behind, and no kubelet can take the secrets', async (t) => {
  await using kube = await Kubernetes.open();
  if (process.env['KUBE_DIR'] !== undefined) await kube.reset();
  const previous = await checkout(releaseOf('0.8').commit);
  const guide = await GuideReader.open(kube, MANIFEST_PAGES);

  await t.test("0.8's manifest gets no pod, and its Secret keeps removed keys", async () => {
    guide.checkout = previous;
    await guide.sh(`quorlite init --kubernetes 10.77.0.{1,2,8,9} --archive file://${guide.archive}
      kubectl apply -f quorlite-cluster/quorlite.yaml
      mv quorlite-cluster/ca.key .
      quorlite init --forget 10.77.0.9
      kubectl apply -f ${MANIFEST}`);
    guide.checkout = ROOT;
    await assert.rejects(assertApplied(guide, MANIFEST), /ca\.key/);
    await eventually('the refusal', async () =>
      (await guide.sh(`${KUBECTL} get events`)).includes('insufficient quota'),
    );
    assert.deepEqual(await kube.pods('-n', NAMESPACE), []);
  });

  await t.test('an update removes those keys, and keeps the machines', async () => {
    await update(guide, '--forget 10.77.0.8');
    await podsRunOn(kube, ['m1', 'm2', 'm3']);
    assert.match(await readSecret(kube, guide, 'm3'), /cluster-secret/);
  });

  await t.test('after the switch, a kubelet cannot get a pod of the manifest', async () => {
    await guide.run('init --protected-label', TWO_MACHINES);
    await assertApplied(guide, MANIFEST);
    await assertKeptOut(kube, guide);
  });

  await t.test('each update of a manifest gives the objects of its file', async () => {
    await guide.sh(`echo 'scrub-rate = "1MiB"' > some.toml; : > none.toml`);
    for (const flags of [
      '--ca-key ca.key --renew --name db.example.com --add 10.77.0.7',
      '--options some.toml --pass-env TMPDIR --new-secret --dns-policy ClusterFirstWithHostNet',
      '--options none.toml --drop-old-secret --dns-policy Default --forget 10.77.0.7',
      '--image localhost/quorlite:next --archive file:///srv/other/shop --kubelet-dir /var/lib/k',
    ])
      await update(guide, flags);
  });

  await t.test('so does a restore, and the later removal of the key', async () => {
    await guide.sh(`cp ca.key quorlite-cluster; ${KUBECTL} delete ds quorlite`);
    await update(guide, '--restore 10.77.0.1 10.77.0.2');
    assert.match(await readSecret(kube, guide, 'admin'), /ca\.key/);
    await guide.sh('rm quorlite-cluster/ca.key');
    await update(guide, '--ca-key ca.key');
    assert.doesNotMatch(await readSecret(kube, guide, 'admin'), /ca\.key/);
  });

  await t.test('so do the move to the chart, and its updates', async () => {
    const changes = {
      ...TWO_MACHINES,
      'init --helm': 'init --ca-key ca.key --helm',
      'rollout status': 'get',
    };
    await deleteLeftovers(guide, await guide.run('init --helm', changes));
    await assertApplied(guide, CHART_FILES);
    await guide.sh(`${HELM_UPGRADE} -f ${NEWEST_UPDATE}/values.yaml \\
        --set archive=s3://backups/shop,kubeletDir=/var/lib/kubelet,dnsPolicy=null,httpPort=5001
      quorlite init --ca-key ca.key --new-secret --options some.toml
      kubectl apply -f ${SECRET}`);
    await assertApplied(guide, CHART_FILES);
  });

  await t.test("0.8's chart keeps its label in an upgrade, until the switch", async () => {
    await guide.sh(`helm uninstall quorlite -n ${NAMESPACE}
      ${KUBECTL} delete secret --all
      kubectl label node --all ${PROTECTED_LABEL}-
      kubectl label node m1 m2 ${STORAGE_LABEL}=true
      rm -r quorlite-cluster quorlite-doc`);
    guide.checkout = previous;
    await guide.sh(`quorlite init --helm
      kubectl apply -f quorlite-cluster/secret.yaml
      echo 'machines: 2' > values.yaml
      helm install quorlite ${previous}/deploy/helm -n ${NAMESPACE} -f values.yaml`);
    guide.checkout = ROOT;
    await guide.sh(`quorlite help --copy-to quorlite-doc
      ${HELM_UPGRADE} --reuse-values
      quorlite init --new-secret
      kubectl apply -f ${SECRET}`);
    await assertApplied(guide, CHART_FILES);
    // The kubelet of m3 has given itself the label.
    await podsRunOn(kube, ['m1', 'm2', 'm3']);
    await new GuideReader(kube, CHART_PAGES).run("echo 'protectedLabel", TWO_MACHINES);
    await assertApplied(guide, CHART_FILES);
    await assertKeptOut(kube, guide);
  });

  if (process.env['KUBE_DIR'] !== undefined) await kube.reset();
});

async function update(guide: GuideReader, flags: string): Promise<void> {
  const output = await guide.sh(`quorlite init ${flags}; kubectl apply -f ${MANIFEST}`);
  await deleteLeftovers(guide, output);
  await assertApplied(guide, MANIFEST);
}

/** Runs the deletion that `init` has advised, if it has. */
async function deleteLeftovers(guide: GuideReader, output: string): Promise<void> {
  for (const [command] of output.matchAll(/kubectl .* delete configmap.*/g))
    await guide.sh(command);
}

/** Asserts that a replacement by `file` would change nothing, and that no other Secret exists. */
async function assertApplied(guide: GuideReader, file: string): Promise<void> {
  const byName = `jq -s 'map(.items // [.] | .[])
    | map({ key: "\\(.kind)/\\(.metadata.name)", value: del(.metadata, .status) }) | from_entries'`;
  const read = async (commands: string): Promise<unknown> =>
    JSON.parse(await guide.sh(`set -o pipefail; (${commands}) | ${byName}`));
  const live = await read(`kubectl get -o json -f ${file}
    ${KUBECTL} get configmap,secret -o json -l 'owner!=helm' \\
      --field-selector 'metadata.name!=kube-root-ca.crt'`);
  // A new status of the DaemonSet makes the replacement fail.
  const wanted = await eventually('the replacement', () =>
    read(`kubectl replace --dry-run=server -o json -f ${file}`).catch(nullIf(isConflict)),
  );
  assert.deepEqual(live, wanted);
}

function isConflict(error: unknown): boolean {
  return String(error).includes('(Conflict)');
}

/** Lets the kubelet of m3 change each label that selects machines. */
async function assertKeptOut(kube: Kubernetes, guide: GuideReader): Promise<void> {
  const label = `${kubectlOf(kube, 'm3')} label --overwrite node m3`;
  await guide.sh(`${label} ${STORAGE_LABEL}=true ${EXCLUDED_LABEL}-`);
  await assert.rejects(
    guide.sh(`${label} ${PROTECTED_LABEL}=true`),
    /not allowed to modify labels/,
  );
  await podsRunOn(kube, ['m1', 'm2']);
  assert.match(await readSecret(kube, guide, 'm1'), /cluster-secret/);
  await assert.rejects(readSecret(kube, guide, 'm3'), /Forbidden/);
}

/** Returns the pods' Secret as `user` gets it, which is `admin` or the kubelet of a machine. */
function readSecret(kube: Kubernetes, guide: GuideReader, user: string): Promise<string> {
  return guide.sh(`name=$(${KUBECTL} get ds quorlite -o jsonpath='{..sources[*].secret.name}')
    ${kubectlOf(kube, user)} -n ${NAMESPACE} get secret "$name" -o jsonpath='{.data}'`);
}

function kubectlOf(kube: Kubernetes, user: string): string {
  return `kubectl --kubeconfig ${join(kube.folder, `state/${user}.kubeconfig`)}`;
}

async function podsRunOn(kube: Kubernetes, machines: readonly string[]): Promise<void> {
  await eventually(`pods on ${machines.join()}`, async () => {
    const pods = await kube.pods('-n', NAMESPACE);
    const staying = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    const used = staying.map(({ spec }) => spec.nodeName).toSorted();
    return pods.length === machines.length && used.join() === machines.join();
  });
}

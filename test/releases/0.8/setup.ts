// What make.ts and the tests share. Nodes have the directories and addresses of ../0.6/nodes.ts.

import * as fs from 'node:fs';

import { filesOf } from '../../../src/cli/init/kubernetes/manifest.suite.ts';
import type { Program } from '../../cluster/program.ts';
import { archiveOf, VOTERS } from '../0.4/setup.ts';
import { killMachines } from '../0.5/machines.ts';
import { commandLineOf, setVariables } from '../0.6/nodes.ts';
import { OneMachineKubernetes } from '../0.7/kubernetes.ts';
import { restoreData } from '../data.ts';
import { address, type Site } from '../site.ts';
import type { RenderedChart } from './helm.ts';

const PEERS = VOTERS.map((voter) => address(5 + voter));
const CLUSTER = `--join ${PEERS.join()} --bootstrap-expect 3 --trailing-bytes 0`;

/** A stored loss, as `GET /problems` gives it. */
export interface Loss {
  readonly id: number;
  readonly kind: string;
  readonly message: string;
}

/** Unpacks kept data, and sets the clock to an hour after it was written. */
export async function restore<Expected extends { readonly endMs: number }>(
  stack: AsyncDisposableStack,
  name: string,
): Promise<[Site, Expected]> {
  const [site, expected] = await restoreData<Expected>('0.8', name);
  stack.use(site);
  stack.defer(() => killMachines(site));
  site.setClock(expected.endMs + 3_600_000);
  setVariables(site);
  return [site, expected];
}

/** Starts one of three voters with an encrypted archive. None keeps a log behind a checkpoint. */
export function startVoter(site: Site, n: number): Program {
  return site.start(commandLineOf(n, `${CLUSTER} --archive ${archiveOf(site)}`));
}

/** Starts such a voter without an archive or a history, so that only a pin has an earlier state. */
export function startWithoutHistory(site: Site, n: number): Program {
  delete site.env['QUORLITE_ARCHIVE_KEY'];
  return site.start(commandLineOf(n, `${CLUSTER} --history-size 0`));
}

/** Returns the stored losses of queued writes that node `n` lists. */
export async function lossesOf(site: Site, n: number): Promise<Loss[]> {
  const { problems } = await site.json<{ problems: Loss[] }>(n, 'GET /problems');
  return problems.filter((one) => one.kind === 'queued-write-failed' && 'id' in one);
}

/** Queues a write to `database` that fails, and returns the loss when the cluster has stored it. */
export async function loseWrite(site: Site, database: string): Promise<Loss> {
  const known = new Set((await lossesOf(site, 1)).map(({ id }) => id));
  await site.json(1, `POST /db/execute?queue&db=${database}`, ['INSERT INTO missing VALUES (1)']);
  return await site.eventually(async () => {
    const loss = (await lossesOf(site, 1)).find(({ id }) => !known.has(id));
    if (loss === undefined) throw new Error(`No loss of ${database} is stored`);
    return loss;
  });
}

/** Returns the durability of each volume, by its name. */
export async function durabilitiesOf(site: Site): Promise<Record<string, string>> {
  const { stdout } = await site.call(['volume', 'status', '--json']);
  const { volumes } = JSON.parse(stdout) as { volumes: { volume: string; durability: string }[] };
  return Object.fromEntries(volumes.map(({ volume, durability }) => [volume, durability]));
}

/** Starts a Kubernetes with the classes of a rendered chart, and its pod with the site's Secret. */
export async function installChart(
  stack: AsyncDisposableStack,
  site: Site,
  { yaml, objects }: RenderedChart,
): Promise<OneMachineKubernetes> {
  const kubernetes = await OneMachineKubernetes.start(stack, site);
  const labels = { 'csi.quorlite/storage': 'true' };
  kubernetes.objects.patch('Node', { name: 'm1' }, { metadata: { labels } });
  kubernetes.objects.create('StorageClass', objects['StorageClass/fast']);
  const secret = filesOf(fs.readFileSync(site.path('cluster/secret.yaml'), 'utf8'));
  await kubernetes.startPodWith(yaml, { ...secret, ...objects['ConfigMap/quorlite'].data });
  return kubernetes;
}

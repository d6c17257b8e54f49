// node --import ./test/relay/preload.ts FILE: runs a suite on clusters of four nodes, of which the
// first has no copy of any database. The folder `suites` lists those that run that way.

import { EventEmitter, once } from 'node:events';
import { dirname, join } from 'node:path';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { must } from '../../src/base/pure/assert.ts';
import type { NodeSpec } from '../../src/cli/processes.ts';
import { TestCluster, until } from '../cluster/nodes.ts';
import { FaultCluster, stableSpecs } from '../fault/cluster.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { NODES, redirectNodes } from './redirect.ts';
import { READY, RELAYED } from './signs.ts';

/** A node's process runs the source modules that `redirect.ts` changes. Its threads need not. */
const PROGRAM = join(import.meta.dirname, '../../src/cli/main.ts');
const PREFIX = [
  'env',
  `QUORLITE_TEST_BUILT=${process.env['QUORLITE_TEST_BUILT'] ?? ''}`,
  `NODE_OPTIONS=--import=${new URL('preload-node.ts', import.meta.url).href}`,
];

const said = new EventEmitter();
redirectNodes((line) => said.emit(line));
said.once(RELAYED, () => process.stdout.write(`${RELAYED}\n`));

const startLibrary = LibraryCluster.start.bind(LibraryCluster);
LibraryCluster.start = async (_count, options) => {
  const [cluster] = await Promise.all([startLibrary(NODES, options), once(said, READY)]);
  for (const node of cluster.nodes) await node.databases.list();
  for (const node of cluster.nodes) await node.cluster.leader();
  return cluster;
};

const startTest = TestCluster.start.bind(TestCluster);
TestCluster.start = async (_count, options) => {
  const [cluster] = await Promise.all([startTest(NODES, options), once(said, READY)]);
  for (const node of cluster.nodes) await node?.databases.list(30_000);
  await cluster.leader();
  return cluster;
};

const startProcesses = FaultCluster.start.bind(FaultCluster);
FaultCluster.start = async (...[makeSpecs = stableSpecs]: Parameters<typeof startProcesses>) => {
  const cluster = await startProcesses(async (directory) => withFourth(await makeSpecs(directory)));
  await using undo = new AsyncDisposableStack();
  undo.use(cluster);
  await until('the stand-in', () => cluster.output(0).includes(READY) || null);
  await cluster.ready();
  undo.move();
  process.once('exit', () => cluster.output(0).includes(RELAYED) && said.emit(RELAYED));
  return cluster;
};

// n1 takes no part in elections, so it cannot agree with the others on a term.
const leader = Reflect.get(FaultCluster.prototype, 'leader');
FaultCluster.prototype.leader = function (...which) {
  return leader.call(this, ...(which.length > 0 ? which : this.others()).filter((at) => at > 0));
};

/** The first two arguments of a node make it a founder. The fourth node joins instead. */
async function withFourth(specs: readonly NodeSpec[]): Promise<readonly NodeSpec[]> {
  const first = must(specs[0], () => 'The cluster has no node');
  const [http = '', peer = ''] = (await findFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const directory = join(dirname(first.directory), 'n4');
  const fourth = { ...first, id: 'n4', directory, http, peer, args: first.args.slice(2) };
  return [...specs, fourth].map((spec) => ({ ...spec, program: PROGRAM, prefix: PREFIX }));
}

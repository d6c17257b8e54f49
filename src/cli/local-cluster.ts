import { mkdtemp, rm } from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';

import { findFreePorts } from '../base/net/free-ports.ts';
import { localCluster, NodeProcess, type NodeEvents, type NodeSpec } from './processes.ts';

/** Time a node gets to transfer leadership and shut down before it is killed. */
const STOP_MS = 5000;

/** The limit for a step of a local cluster that is not measured, such as its start. */
export const SLOW_CLUSTER_MS = 600_000;

/** A cluster of child processes, and the directory that holds their data. */
export interface LocalCluster extends AsyncDisposable {
  readonly nodes: readonly NodeProcess[];
  readonly urls: readonly string[];
  readonly directory: string;
}

/** Settings for `makeLocalCluster`. */
export interface LocalClusterSettings {
  readonly nodes: number;
  /** The data directory. If null, a temporary directory is used and deleted afterwards. */
  readonly directory: string | null;
  /** Additional command-line arguments for every node. */
  readonly args: readonly string[];
  readonly events: NodeEvents;
  readonly program?: NodeSpec['program'];
}

/** Prepares a cluster on free ports without starting it. Disposal stops the nodes and cleans up. */
export async function makeLocalCluster(settings: LocalClusterSettings): Promise<LocalCluster> {
  const temporary = settings.directory === null;
  const directory =
    settings.directory ?? (await mkdtemp(path.join(os.tmpdir(), 'quorlite-cluster-')));
  const ports = await findFreePorts(2 * settings.nodes);
  const specs = localCluster({ directory, ports, args: settings.args });
  const { program, events } = settings;
  const nodes = specs.map((spec) => new NodeProcess({ ...spec, program }, events));
  return {
    nodes,
    urls: nodes.map(({ url }) => url),
    directory,
    async [Symbol.asyncDispose]() {
      await Promise.all(nodes.map(async (node) => node.stop(STOP_MS)));
      if (temporary) await rm(directory, { recursive: true, force: true });
    },
  };
}

import { cp, lstat } from 'node:fs/promises';

import type { FaultCluster } from './cluster.ts';

/** Copies the data directory of a running node at one moment, as a snapshot of its disk does. */
export async function cloneDirectory(cluster: FaultCluster, at: number, to: string): Promise<void> {
  const filter = async (path: string): Promise<boolean> => !(await lstat(path)).isSocket();
  cluster.signal(at, 'SIGSTOP');
  try {
    await cp(cluster.node(at).spec.directory, to, { recursive: true, filter });
  } finally {
    cluster.signal(at, 'SIGCONT');
  }
}

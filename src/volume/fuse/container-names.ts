import { type MountEntry, readMountTable } from '../../process/mount-table.ts';

/** Docker and Podman bind a file from the container's own directory at /etc/hostname. */
const HOSTNAME_FILE = /\/([a-f\d]{12})[a-f\d]{52}\/(?:userdata\/)?hostname$/;

/** All threads are forgotten when so many are known. */
const THREADS_MAX = 256;

const known = new Map<number, string | null>();

/**
 * Returns the host name that a thread's container has unless its user has chosen one: the beginning
 * of its id. Reading the container's own files could call this mount, and so wait for ever.
 */
export function generatedHostName(thread: number): string | null {
  const cached = known.get(thread);
  if (cached !== undefined) return cached;
  if (known.size === THREADS_MAX) known.clear();
  const name = generatedNameIn(readMountTable(thread));
  known.set(thread, name);
  return name;
}

function generatedNameIn(table: readonly MountEntry[]): string | null {
  const bind = table.findLast(({ point }) => point === '/etc/hostname');
  return bind?.root.match(HOSTNAME_FILE)?.[1] ?? null;
}

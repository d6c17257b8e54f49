/** Three processes of `quorlite resqlite`, which run during the tests of the importing file. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before } from 'node:test';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { ResqliteClient } from '../../src/programs/resqlite/client.ts';
import { until } from './nodes.ts';
import { Program } from './program.ts';

const addresses = (await findFreePorts(4)).map((port) => `localhost:${port}`);

/** Has the data directory of each node, named by its address. */
export const root: string = mkdtempSync(join(tmpdir(), 'quorlite-resqlite-'));
/** The address for a fourth node. */
export const added: string = String(addresses[0]);
/** The addresses of the first three. */
export const initialNodes: string[] = addresses.slice(1);
/** The processes, by address. */
export const nodes: Map<string, Program> = new Map();
/** Follows the leader. */
export const client: ResqliteClient = new ResqliteClient(initialNodes);

before(async () => {
  await Promise.all(initialNodes.map(start));
  // The cluster survives the loss of its leader only after both other nodes have joined.
  await until(
    'all nodes to join',
    () => initialNodes.every((one) => /^(leader|follower)$/.test(roleOf(one) ?? '')) || null,
  );
});
after(async () => {
  client.close();
  for (const node of nodes.values()) await node[Symbol.asyncDispose]();
  rmSync(root, { recursive: true });
});

/** Starts a node, and waits until it listens. */
export async function start(address: string): Promise<void> {
  const all = [...new Set([address, ...initialNodes])].join(',');
  const node = new Program(['resqlite', `-nodes=${all}`, `-data=${join(root, address)}`]);
  nodes.set(address, node);
  await node.prints(/Listening/);
}

/** Returns the last role that a node has logged. */
export function roleOf(address: string): string | undefined {
  return nodes
    .get(address)
    ?.stderr.match(/(?<="term":\d+,"role":")\w+/g)
    ?.at(-1);
}

/** Waits for a leader, and returns its address. */
export function findLeader(): Promise<string> {
  return until('a leader', () => [...nodes.keys()].find((one) => roleOf(one) === 'leader') ?? null);
}

/** Returns the address of the killed node. */
export async function killLeader(): Promise<string> {
  const leader = await findLeader();
  await nodes.get(leader)?.[Symbol.asyncDispose]();
  nodes.delete(leader);
  return leader;
}

/** Writes a script, and returns the flag that runs it. */
export function batchOf(lines: readonly string[]): string {
  writeFileSync(join(root, 'batch.sql'), lines.join('\n'));
  return `-batch=${join(root, 'batch.sql')}`;
}

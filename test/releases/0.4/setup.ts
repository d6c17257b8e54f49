// What make.ts and the tests share.

import assert from 'node:assert/strict';
import { globSync } from 'node:fs';

import type { Program } from '../../cluster/program.ts';
import { restoreData } from '../data.ts';
import { address, type Site } from '../site.ts';

export * from '../0.3/setup.ts';

/** The nodes of the cluster with teams. Each can keep copies. */
export const TEAM_NODES: readonly number[] = [1, 2, 3, 4];

const SIX_NODES: readonly number[] = [1, 2, 3, 4, 5, 6];

/** Unpacks kept data, and sets the clock to a minute after it was written. */
export async function restore<Expected extends { readonly endMs: number }>(
  name: string,
): Promise<[Site, Expected]> {
  const [site, expected] = await restoreData<Expected>('0.4', name);
  site.setClock(expected.endMs + 60_000);
  return [site, expected];
}

/** Starts one of `TEAM_NODES`, with a user and a key for signed tokens. */
export function startTeamNode(site: Site, n: number): Program {
  const line = [
    `serve --id n${n} --data n${n} --http ${address(n)} --peer ${address(5 + n)}`,
    `--join ${TEAM_NODES.map((node) => address(5 + node)).join()} --bootstrap-expect 4`,
    `--cluster-secret ${'s'.repeat(32)} --auth users.json --jwt-key jwt.pem --election-timeout 3s`,
  ];
  return site.start(line.join(' ').split(' '));
}

/** Starts nodes that keep no log behind a checkpoint, and waits until they are ready. */
export async function startSixNodes(site: Site): Promise<void> {
  for (const n of SIX_NODES) {
    const line = [
      `serve --id n${n} --data n${n} --http ${address(n)} --peer ${address(6 + n)}`,
      `--join ${SIX_NODES.map((node) => address(6 + node)).join()} --bootstrap-expect 6`,
      '--trailing-bytes 0 --election-timeout 3s',
    ];
    site.start(line.join(' ').split(' '));
  }
  await site.ready(...SIX_NODES);
}

/** Returns those of the six nodes that still have the file of a database which has left them. */
export function nodesWithRetiredFile(site: Site): number[] {
  return SIX_NODES.filter((n) => globSync(site.path(`n${n}/history/*.db`)).length > 0);
}

/** Waits until no database moves, and returns the nodes of those that have `copies`. */
export function placesOf(site: Site): Promise<Record<string, readonly string[]>> {
  return site.eventually(async () => {
    assert.equal((await site.json<{ remaining: number }>(1, 'GET /placement')).remaining, 0);
    const { databases } = await site.json<{ databases: { name: string; nodes: string[] }[] }>(
      1,
      'GET /databases?match=tenant-*',
    );
    return Object.fromEntries(databases.map(({ name, nodes }) => [name, nodes.toSorted()]));
  });
}

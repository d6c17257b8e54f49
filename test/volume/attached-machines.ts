import assert from 'node:assert/strict';

import { poll } from '../cluster/poll.ts';
import { Program } from '../cluster/program.ts';
import type { Machines } from '../cluster/run/machines.ts';

/** Creates empty attached volumes, as soon as the cluster allows that. */
export async function createVolumes(
  machines: Machines,
  names: readonly string[],
  settings: object = {},
): Promise<void> {
  const url = machines.url(0);
  await untilReady(machines, 0);
  for (const volume of names) {
    const body = JSON.stringify({ volume, ...settings });
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(`${url}/volumes/create`, { method: 'POST', body, headers });
    assert.ok(response.ok, await response.text());
  }
}

/** Waits until a machine's node has caught up with its cluster. */
export async function untilReady(machines: Machines, at: number): Promise<void> {
  const url = `${machines.url(at)}/readyz`;
  await poll('a ready node', async () => (await fetch(url).catch(() => null))?.ok || null);
}

/** Starts `quorlite volume` with `words` on a machine. */
export function volumeCommand(machines: Machines, at: number, words: readonly string[]): Program {
  return new Program(['volume', ...words], '', { cwd: machines.path(at) });
}

/** Creates an attached volume with the files of a folder. */
export async function createVolumeFrom(
  machines: Machines,
  name: string,
  folder: string,
): Promise<void> {
  await createVolumes(machines, []);
  const words = ['create', name, '--from', folder, '--url', machines.url(0)];
  await using program = volumeCommand(machines, 0, words);
  const { code, stderr } = await program.ended();
  assert.equal(code, 0, stderr);
}

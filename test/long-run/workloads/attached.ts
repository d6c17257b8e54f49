/**
 * The notes application on an attached volume. Every machine repeats `volume mount --wait`, as a
 * unit with `Restart=always` does. No partition comes between the client and an instance, so the
 * client goes on writing to a holder that is cut off.
 */
import { spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';

import { assert } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../../src/base/system/system.ts';
import { sleep } from '../../../src/base/system/waiting.ts';
import { send } from '../../fault/sql.ts';
import { PROGRAM_PATHS } from '../programs.ts';
import type { Scene, Traffic } from '../scene.ts';
import { awaitFirstNote, NotesClient } from './notes.ts';

const CREATE_MS = 60_000;
const RESTART_MS = 1000;

/** A volume, and the port of its application on the first machine. The other ports follow. */
export interface AttachedPlan {
  readonly volume: string;
  readonly firstPort: number;
}

/** Starts the workload. */
export async function attached(scene: Scene, plan: AttachedPlan): Promise<Traffic> {
  const { testbed, findings } = scene;
  const { volume, firstPort } = plan;
  const route = `${testbed.cluster.url(0)}/volumes/create`;
  const created = await send(route, JSON.stringify({ volume }), CREATE_MS);
  assert(created.status === 200, () => created.text);
  const stop = new AbortController();
  const units = testbed.nodes.map((at) => runUnit(scene, { ...plan, at, signal: stop.signal }));
  const stopUnits = async (): Promise<void> => {
    stop.abort();
    await Promise.all(units);
  };
  const notes = new NotesClient(findings, volume);
  let holder = 0;
  const write = async (): Promise<void> => {
    for (let tried = 1; ; tried++) {
      try {
        return await notes.write(`http://127.0.0.1:${firstPort + holder}`);
      } catch (error) {
        holder = (holder + 1) % units.length;
        if (tried === units.length || !messageOf(error).includes('ECONNREFUSED')) throw error;
      }
    }
  };
  try {
    await awaitFirstNote(testbed, write, [`${volume}.app`, `quorlite-volume-${volume}`]);
  } catch (error) {
    await stopUnits();
    throw error;
  }
  const finish = async (): Promise<void> => {
    try {
      await write();
    } finally {
      await stopUnits();
    }
  };
  return { loops: [{ name: 'attached write', everyMs: 1000, step: write }], finish };
}

async function runUnit(
  { testbed: { cluster }, directory }: Scene,
  unit: AttachedPlan & { readonly at: number; readonly signal: AbortSignal },
): Promise<void> {
  const { volume, firstPort, at, signal } = unit;
  const { id, directory: data } = cluster.node(at).spec;
  const mount = ['volume', 'mount', volume, volume, '--wait', '--data', data];
  const command = [process.execPath, 'notes.cjs', volume, String(firstPort + at)];
  const args = [path.join(directory, PROGRAM_PATHS.node), ...mount, '--', ...command];
  while (!signal.aborted) {
    const cwd = path.join(directory, id);
    const child = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'ignore', 'pipe'] });
    using _stop = addAbortListener(signal, () => child.kill());
    createInterface(child.stderr).on('line', (text) => cluster.lines.push({ id, text }));
    await once(child, 'exit');
    await sleep(SYSTEM_CLOCK, RESTART_MS, signal);
  }
}

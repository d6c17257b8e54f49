/** The notes application under `quorlite run`. Its client uses the proxy of any node. */
import type { Scene, Traffic } from '../scene.ts';
import { awaitFirstNote, NotesClient } from './notes.ts';

const PROXY_PORT = 4011;
const TARGET_PORT = 4010;

/** The options of `quorlite run`. Each node has a network namespace of its own. */
export const VOLUME_ARGS: readonly string[] = [
  '--volume=files',
  `--proxy=0.0.0.0:${PROXY_PORT}=127.0.0.1:${TARGET_PORT}`,
];

/** The arguments of Node for the application. */
export const VOLUME_COMMAND: readonly string[] = ['notes.cjs', 'files', String(TARGET_PORT)];

/** Starts the workload. */
export async function volume({ testbed, findings, random }: Scene): Promise<Traffic> {
  const notes = new NotesClient(findings, 'files');
  const write = (): Promise<void> =>
    notes.write(random.pick(testbed.cluster.urls).replace(/\d+$/, String(PROXY_PORT)));
  await awaitFirstNote(testbed, write, ['app', 'quorlite-volume-files']);
  return { loops: [{ name: 'volume write', everyMs: 1000, step: write }], finish: write };
}

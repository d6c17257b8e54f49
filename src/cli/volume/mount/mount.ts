import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { isatty } from 'node:tty';

import { Command, plainSite } from '../../../process/command.ts';
import {
  type MountOrder,
  mountRefusal,
  type MountUseEntrance,
  ownPidNamespace,
  WATCHDOG_LOOK_SECONDS,
} from '../../../volume/attach/protocol.ts';
import { resolved } from '../../../volume/mount/volume-options.ts';
import { MountLink } from './link.ts';
import type { MountOptions } from './options.ts';

/** A command line of `quorlite volume mount`. */
export interface MountLine extends MountOptions {
  readonly volume: string;
  readonly directory: string;
  readonly words: readonly string[];
}

/** The exit code of a command that has lost its volume (EX_TEMPFAIL in sysexits.h). */
const INTERRUPTED = 75;

/** How often a node that is down is looked for. */
const RETRY_MS = 500;

const PASSED_ON = ['SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const;

/** `quorlite volume mount`: resolves with the exit code. */
export async function mountVolume(given: MountLine): Promise<number> {
  if (process.platform !== 'linux') throw mountRefusal('volumes need Linux');
  const line = { ...given, directory: resolved(path.resolve(given.directory)) };
  const data = path.resolve(line.data);
  const absent = `no node uses ${data}. Start it, or give its directory with --data`;
  let told = '';
  const tell = (reason: string): void => {
    if (reason !== told) console.error(`quorlite: Waiting for the volume: ${reason}`);
    told = reason;
  };
  // A reload of the unit reaches a standby too.
  for (const name of PASSED_ON) if (name !== 'SIGHUP' || !hasTerminal()) process.on(name, () => {});
  for (;;) {
    using node = await MountLink.open(line.data, orderOf(line));
    const entrance = node && (await awaitMount(node, tell));
    if (node !== null && entrance !== null)
      return await (line.words.length === 0
        ? keepMount(node, line)
        : runOnMount(node, line, entrance));
    if (!line.wait) throw mountRefusal(absent);
    tell(absent);
    await setTimeout(RETRY_MS);
  }
}

function orderOf({
  volume,
  directory,
  words,
  wait,
  force,
  cutOff,
  stopTimeout,
}: MountLine): MountOrder {
  return {
    kind: 'mount',
    volume,
    directory,
    user: words.length === 0 ? 'anyone' : 'command',
    wait,
    force,
    ...(cutOff !== null && { cutOffMs: cutOff }),
    stopMs: stopTimeout,
    caller: process.pid,
    pidNamespace: ownPidNamespace(),
  };
}

/** Resolves with null if the node has stopped first. */
async function awaitMount(
  node: MountLink,
  onWait: (reason: string) => void,
): Promise<MountUseEntrance | null> {
  for (;;) {
    const news = await node.next();
    if (news.kind !== 'waiting') return news.kind === 'mounted' ? news : null;
    onWait(news.reason);
  }
}

async function keepMount(node: MountLink, { volume, directory }: MountLine): Promise<number> {
  node.finish();
  const loss = await awaitEnd(node, () => {});
  if (loss !== null) throw mountRefusal(loss);
  console.log(`Mounted the volume ${volume} at ${directory}`);
  return 0;
}

/** The command has a watchdog of its own, which ends it if this process is killed. */
async function runOnMount(
  node: MountLink,
  line: MountLine,
  entrance: MountUseEntrance,
): Promise<number> {
  const mayEnter = entrance.isPrivate || process.geteuid?.() === 0;
  const command = await Command.start({
    words: line.words,
    stopSignal: line.stopSignal,
    environment: process.env,
    site: {
      ...plainSite(entrance.mark, null),
      lookSeconds: WATCHDOG_LOOK_SECONDS,
      namespaces: mayEnter ? entrance.namespaces : [],
      // The mount may cover the working directory.
      directory: entrance.isPrivate || process.cwd() === line.directory ? process.cwd() : null,
    },
    keepsTerminal: hasTerminal(),
    endJobs: async () => {},
  });
  const stop = (signal: NodeJS.Signals): void =>
    command.stop(AbortSignal.abort(signal), line.stopTimeout);
  process.on('SIGTERM', stop);
  for (const name of PASSED_ON) process.on(name, () => command.signal(name));
  // A terminal sends these to the command itself.
  process.on('SIGINT', (name) => hasTerminal() || stop(name));
  process.on('SIGQUIT', (name) => hasTerminal() || command.signal(name));
  void command.exited.then(() => node.finish());
  const loss = await awaitEnd(node, () => stop('SIGTERM'));
  if (loss === null) return await command.exited;
  command.kill();
  console.error(`quorlite: The command has lost the volume ${line.volume}: ${loss}`);
  await command.exited;
  return INTERRUPTED;
}

/** Resolves with why the volume was lost, or with null. */
async function awaitEnd(node: MountLink, onStopping: () => void): Promise<string | null> {
  const news = await node.next();
  if (news.kind !== 'stopping') return news.kind === 'lost' ? news.reason : null;
  onStopping();
  await node.next();
  return 'the node is stopping';
}

function hasTerminal(): boolean {
  return [0, 1, 2].some(isatty);
}

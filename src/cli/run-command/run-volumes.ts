import fs from 'node:fs';
import path from 'node:path';

import { accountToRunAs } from '../../application/launch/profile/profile.ts';
import { SqliteWatcher } from '../../application/launch/sqlite-watcher.ts';
import { VolumeLauncher } from '../../application/launch/volume-launcher.ts';
import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import { checkSettings } from '../../node/check.ts';
import type { NodeSettings } from '../../node/node-settings.ts';
import { isLocal } from '../../sdk/driver/store/link.ts';
import { DiskFolder } from '../../volume/mount/disk-folder.ts';
import { doubtAbout } from '../../volume/mount/exclusions.ts';
import { type FolderGuard, guardFolder, relativeIn } from '../../volume/mount/folder-guard.ts';
import { FolderWatch } from '../../volume/mount/folder-watch.ts';
import {
  findCommandMountSetup,
  mayBind,
  type MountSetup,
  rehearseMount,
} from '../../volume/mount/mount-setup.ts';
import { type GivenVolume, patternIn, prepareVolumes } from '../../volume/mount/volume-options.ts';
import { ownFilesOf } from '../options/own-files.ts';
import { FLAGS } from '../serve/serve.ts';
import { type ApplicationNode, runApplication } from './application-node.ts';
import { type RunOptions, runOptions } from './options.ts';

/** The pause between two trial mounts that have no room for their folder. */
const TRIAL_PAUSE_MS = 1000;

const REMEDY =
  'Move it into a volume, or add --volume for its folder. If it may be lost, name it in --exclude';

/**
 * `quorlite run --volume`: resolves with the exit code once the command and the node have stopped.
 */
export async function runOnVolumes(
  options: RunOptions,
  settings: NodeSettings,
  words: readonly string[],
): Promise<number> {
  const { logger } = settings;
  const account = await accountToRunAs(options.runAs);
  const given = await volumesOf(options, settings);
  const setup = await awaitMountSetup(options.hostname, logger);
  const guarding = { kind: 'run', mayCover: mayBind(setup), logger } as const;
  const guards = new Map<string, FolderGuard>();
  await using _guards = {
    async [Symbol.asyncDispose](): Promise<void> {
      for (const guard of guards.values()) await guard[Symbol.asyncDispose]();
    },
  };
  for (const one of given) guards.set(one.path, await guardFolder(one.path, guarding));
  if (setup.isPrivate)
    logger.info?.('Only the command will see its volumes. As root, the whole machine would');
  if (setup.usesFusermount) logger.info?.('The volumes will be mounted with fusermount3');
  const use = async (node: ApplicationNode): Promise<number> => {
    const { instances, volumes, signal } = node;
    for (const { scratch } of given)
      await fs.promises.rm(scratch, { recursive: true, force: true });
    const isIgnored = ignoredBy(options, given);
    await using watcher = await SqliteWatcher.start({
      directory: process.cwd(),
      isIgnored,
      remedy: REMEDY,
      logger,
    });
    using folders = FolderWatch.start({
      volumes,
      folders: given,
      guards,
      logger,
    });
    const plan = { volumes: given, ...setup, ...callRulesOf(options) };
    await using launcher = new VolumeLauncher({
      plan,
      durability: options.durability,
      instances,
      volumes,
      folders,
      watcher,
      logger,
      signal,
    });
    return await node.supervise({
      folders,
      begin: (tenure, over) => folders.reporting(() => launcher.begin(tenure, over)),
      start: (_tenure, command, profile) => launcher.start(command, profile),
      warnings: () => launcher.warnings,
      jobs: () => launcher.jobs,
      rehearse: () => rehearseMount(setup),
    });
  };
  const usage = { words, hostname: options.hostname, logger, use: 'mounted' } as const;
  const volumeFolders = new Map(given.map((one) => [one.name, new DiskFolder(one, usage)]));
  return await runApplication(
    { account, options, settings: { ...settings, volumeFolders }, words, volumes: given },
    use,
  );
}

async function awaitMountSetup(hostname: string | null, logger: Logger): Promise<MountSetup> {
  for (let isTold = false; ; isTold = true) {
    try {
      return await findCommandMountSetup(hostname);
    } catch (error) {
      if (!isOutOfRoom(error)) throw error;
      const text = 'The node waits for room in its temporary folder. Free some, or change TMPDIR';
      if (!isTold) logger.warn?.(text, { reason: messageOf(error) });
      await sleep(SYSTEM_CLOCK, TRIAL_PAUSE_MS);
    }
  }
}

function callRulesOf({ proxy, proxyNoHold, gate, logFileCalls }: RunOptions) {
  return { holdsAnswers: proxy.length > 0 && !proxyNoHold, isGated: gate, logsCalls: logFileCalls };
}

async function volumesOf(options: RunOptions, settings: NodeSettings): Promise<GivenVolume[]> {
  const { directory, logger } = settings;
  checkSettings(settings, FLAGS);
  const own = ownFilesOf(runOptions, options);
  const volumes = await prepareVolumes({ ...options, data: directory, own });
  for (const pattern of options.exclude)
    if (volumes.every((volume) => patternIn(volume, pattern) === null))
      logger.info?.('An excluded path is in no volume. It counts from the working directory', {
        pattern,
      });
  for (const pattern of options.cache)
    if (volumes.every((volume) => patternIn(volume, pattern) === null))
      problemsOf(logger).raise({
        kind: 'run-setup',
        subject: pattern,
        message: `The cache ${pattern} is in no volume, and is never emptied`,
        remedy: 'Correct --cache. A pattern counts from the working directory',
        fields: { pattern },
      });
  for (const pattern of new Set(volumes.flatMap(({ excluded }) => excluded))) {
    const reason = doubtAbout(pattern);
    if (reason !== null)
      logger.warn?.('Check a pattern of --exclude or --cache', { pattern, reason });
  }
  return volumes;
}

/** Returns the test for the paths where no unprotected file is looked for. */
function ignoredBy(
  { data, exclude }: RunOptions,
  volumes: readonly GivenVolume[],
): (file: string) => boolean {
  const directory = fs.realpathSync(data);
  const local = exclude.map((pattern) => path.resolve(pattern));
  return (file) =>
    file === directory ||
    volumes.some((one) => relativeIn(one, file) !== null) ||
    isLocal({ local }, file);
}

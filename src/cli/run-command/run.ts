import { existsSync, realpathSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import { accountToRunAs } from '../../application/launch/profile/profile.ts';
import { SqliteWatcher } from '../../application/launch/sqlite-watcher.ts';
import { isCausedByFullDisk } from '../../base/disk/out-of-room.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { sh } from '../../base/pure/sh.ts';
import { budgetBesideApplication, setMemoryBytes } from '../../base/system/memory.ts';
import { programFile } from '../../base/system/package-files.ts';
import { checkName } from '../../cluster/catalog/names.ts';
import { checkSettings } from '../../node/check.ts';
import { becoming, type UnixAccount } from '../../process/account.ts';
import { makeLinkDirectory } from '../../server/driver/link-directory.ts';
import { FolderWatch } from '../../volume/mount/folder-watch.ts';
import { failureOf } from '../../volume/mount/mounts.ts';
import { Launcher } from '../drivers/launcher.ts';
import { DiskFiles } from '../drivers/local-files.ts';
import { createLogger } from '../logger.ts';
import { FLAGS, settingsOf } from '../serve/serve.ts';
import { type ApplicationNode, runApplication } from './application-node.ts';
import { checkOptionConflicts } from './option-conflicts.ts';
import type { RunOptions } from './options.ts';
import { runOnVolumes } from './run-volumes.ts';
import { refusal } from './supervised.ts';

/** The drivers write a backup under such a name, and then rename it. */
const UNFINISHED_BACKUP = /-partial-[\da-f]+$/;

const REMEDY =
  'Use --volume for its folder. Without that, only better-sqlite3 and node:sqlite are ' +
  'replicated, in Node processes that keep the given NODE_OPTIONS: write ' +
  'NODE_OPTIONS="$NODE_OPTIONS ..." in scripts. Where nothing can be mounted, quorlite sidecar ' +
  'serves other drivers. If the file may be lost, name it in --exclude';

/** `quorlite run`: resolves with the exit code once the command and the node have stopped. */
export async function runCommand(options: RunOptions, words: readonly string[]): Promise<number> {
  checkOptionConflicts(options);
  const logger = createLogger({ level: options.logLevel, format: options.logFormat });
  if (options.memory === null) setMemoryBytes(budgetBesideApplication());
  warnIfInside(options.data, logger);
  if (options.volume.length > 0)
    return await runOnVolumes(options, settingsOf(options, logger), words);
  const account = await accountToRunAs(options.runAs);
  if (account !== null) await checkDriversReadable(account);
  const names = options.file.map(mappingOf);
  const excluded = options.exclude.map((pattern) => path.resolve(pattern));
  const local = new DiskFiles(process.cwd(), logger, { names, excluded, owner: account });
  const settings = { ...settingsOf(options, logger), applicationFiles: local };
  checkSettings(settings, FLAGS);
  checkTemporaryFolder();
  const use = async (node: ApplicationNode): Promise<number> => {
    const { files, instances, volumes, signal } = node;
    // A file that does not belong here is reported now, and not when this node must take over.
    await files.prepare();
    const data = realpathSync(settings.directory);
    await using watcher = await SqliteWatcher.start({
      directory: process.cwd(),
      isIgnored: (file) => file === data || local.isExcluded(file) || UNFINISHED_BACKUP.test(file),
      remedy: REMEDY,
      logger,
    });
    const launcher = new Launcher({ files, excluded, instances, watcher, signal });
    using folders = FolderWatch.start({
      volumes,
      folders: [],
      guards: new Map(),
      logger,
    });
    return await node.supervise({
      folders,
      start: (tenure, command, profile) => launcher.start(tenure, command, profile),
      jobs: () => launcher.jobs,
    });
  };
  return await runApplication({ account, options, settings, words, volumes: [] }, use);
}

async function checkDriversReadable(account: UnixAccount): Promise<void> {
  const hook = fileURLToPath(programFile('run/hook'));
  if ((await failureOf([...becoming(account), 'test', '-r', hook])) === null) return;
  throw refusal(
    `the user of --run-as cannot read the drivers in ${hook}. Install quorlite for all users. ` +
      'For the single executable, set CACHE_DIRECTORY to a folder that all can read',
  );
}

/** Finds trouble with TMPDIR now, and not when this node must take over. */
function checkTemporaryFolder(): void {
  if (!existsSync(tmpdir()))
    throw refusal(`the temporary folder ${tmpdir()} does not exist. Create it, or change TMPDIR`);
  try {
    rmdirSync(makeLinkDirectory());
  } catch (error) {
    // The node starts, and only its application waits for room.
    if (!isCausedByFullDisk(error)) throw error;
  }
}

function warnIfInside(data: string, logger: Logger): void {
  const directory = path.resolve(data);
  if (existsSync(directory) || !directory.startsWith(process.cwd() + path.sep)) return;
  logger.warn?.(
    "Starting with a new data directory inside the application's folder. A deployment to another " +
      'folder would leave the data behind: give --data a path outside it',
    { directory },
  );
}

function mappingOf(given: string): [path: string, name: string] {
  const at = given.lastIndexOf('=');
  if (at <= 0) throw refusal(`write ${sh`--file ${given}`} as PATH=NAME`);
  const name = given.slice(at + 1);
  checkName(name);
  return [given.slice(0, at), name];
}

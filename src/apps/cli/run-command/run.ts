import { realpathSync } from 'node:fs';
import path from 'node:path';

import { abortable } from '../../../base/system/abortable.ts';
import { checkName } from '../../../cluster/catalog/names.ts';
import type { AssembledNode } from '../../../node/assemble.ts';
import { checkSettings } from '../../../node/check.ts';
import { isLocal } from '../../../sdk/driver/store/link.ts';
import { Launcher } from '../../run/launcher.ts';
import { DiskFiles } from '../../run/local-files.ts';
import { FolderWatch } from '../../run/volume/folder-watch.ts';
import { SqliteWatcher } from '../../run/watcher/sqlite-watcher.ts';
import { createLogger } from '../logger.ts';
import { FLAGS, runNode, settingsOf } from '../serve/serve.ts';
import type { RunOptions } from './options.ts';
import { runOnVolumes } from './run-volumes.ts';
import { limitsOf, passSignals, refusal } from './supervised.ts';

const REMEDY =
  'Use --volume for its folder. Without that, only better-sqlite3 and node:sqlite are ' +
  'replicated, in Node processes that keep the given NODE_OPTIONS: write ' +
  'NODE_OPTIONS="$NODE_OPTIONS ..." in scripts. Where nothing can be mounted, quorlite sidecar ' +
  'serves other drivers. If the file may be lost, name it in --exclude';

/** `quorlite run`: resolves with the exit code once the command and the node have stopped. */
export async function runCommand(options: RunOptions, words: readonly string[]): Promise<number> {
  if (options.role === 'witness') throw refusal('a witness has no data. Start it with serve');
  const logger = createLogger({ level: options.logLevel, format: options.logFormat });
  if (options.volume.length > 0)
    return await runOnVolumes(options, settingsOf(options, logger), words);
  const local = new DiskFiles(process.cwd(), logger);
  const names = new Map(options.file.map((given) => mappingOf(given, local)));
  const excluded = options.exclude.map((pattern) => path.resolve(pattern));
  const settings = { ...settingsOf(options, logger), applicationFiles: local };
  checkSettings(settings, FLAGS);
  let launcher: Launcher | null = null;
  passSignals((name) => launcher?.signal(name));
  const accompany = async (
    { application }: AssembledNode,
    signal: AbortSignal,
  ): Promise<number> => {
    const entered = await abortable(() => application.share(), signal).catch(() => null);
    if (entered === null) return 0;
    const { files } = entered;
    // A file that does not belong here is reported now, and not when this node must take over.
    await files.prepare(local);
    const data = realpathSync(settings.directory);
    await using watcher = await SqliteWatcher.start({
      directory: process.cwd(),
      isIgnored: (file) => file === data || isLocal({ local: excluded }, file),
      remedy: REMEDY,
      report: application.unprotected,
      logger,
    });
    const launching = new Launcher({ files, local, names, words, excluded, watcher, signal });
    launcher = launching;
    const { volumes } = entered;
    using folders = FolderWatch.start({
      volumes,
      folders: [],
      report: application.unprotected,
      logger,
    });
    const supervision = {
      // The application must not start here if its files are in a volume.
      check: () => folders.reporting(() => volumes.check()),
      start: launching.start.bind(launching),
      runsEverywhere: options.active === 'all',
      ...limitsOf(options),
    };
    return await application.supervise(supervision, signal);
  };
  return await runNode(settings, () => {}, accompany);
}

function mappingOf(given: string, local: DiskFiles): [path: string, name: string] {
  const at = given.lastIndexOf('=');
  if (at <= 0) throw refusal(`write --file ${given} as PATH=NAME`);
  const name = given.slice(at + 1);
  checkName(name);
  return [local.shorten(given.slice(0, at)), name];
}

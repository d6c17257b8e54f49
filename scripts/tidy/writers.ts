import { type Finding, isTest, lineAt, type Repository } from './repository.ts';

const PRODUCT = /^src\/|^scripts\/binary-main\.ts$/;

/** The calls of node:fs that give a file content or a name. */
const CALLS = 'writeFile|appendFile|createWriteStream|copyFile|cp|rename|link|symlink|mkdir';

/** Such a call on the module, or imported by name. */
const WRITES = new RegExp(
  String.raw`(?:\b(?:fs|promises)\.|(?<![.#\w]))(?:(?:${CALLS})(?:Sync)?|writev?Sync)\(`,
);

const SYNCING_MODULE = /\/(?:durable|sync-directory|save-file)\.ts$/;

/** The files that need none of those modules, by the reason. */
const EXEMPT: Readonly<Record<string, readonly string[]>> = {
  'they sync by themselves': [
    'base/disk/durable',
    'volume/fuse/scratch-files',
    'volume/fuse/buffered-file',
    'cli/bench/syncs',
  ],
  'nothing reads their files after a restart': [
    'volume/attach/plugin/plugin-server',
    'process/unknown-callers',
    'cli/import/file',
    'cli/init/kubernetes/pod-setup',
    'cli/compat/marmot/pane',
    'application/launch/jobs/job-server',
    'volume/mount/state-files',
    'volume/folders/delete-gently',
    'sdk/driver/file-calls',
    'server/driver/handles',
    'sqlite/pages/spill-file',
    'volume/fuse/awaited-counts',
    'process/watchdog-cgroup',
    'process/writing-containers',
  ],
  'the next start makes their folders again': [
    'volume/attach/engine-folders',
    'volume/kubernetes/csi/target-folders',
    'application/launch/profile/user-folders',
  ],
  'they write to pipes, sockets or devices': [
    'volume/kubernetes/csi/fs-group-process',
    'cli/log-output',
    'sdk/driver/store/channel',
    'volume/fuse/channel',
    'volume/fuse/device',
    'volume/fuse/mount-process',
  ],
  'they tell their callers what to sync': ['process/pinned-path'],
  'they promise nothing': ['cli/help/guide-files', 'cli/shell/history'],
};

const MESSAGE =
  'a power failure can undo this write: use the Disk port or src/base/disk/durable.ts, or give ' +
  'the reason in scripts/tidy/writers.ts';

/** Checks that each file of the product which writes through node:fs also has a way to sync. */
export function checkWriters({ sources }: Repository): Finding[] {
  const exempt = Object.values(EXEMPT)
    .flat()
    .map((name) => `src/${name}.ts`);
  return sources.flatMap(({ path, text, code, imports }) => {
    if (!PRODUCT.test(path) || isTest(path) || exempt.includes(path)) return [];
    if (!imports.some(({ specifier }) => specifier.startsWith('node:fs'))) return [];
    if (imports.some(({ specifier }) => SYNCING_MODULE.test(specifier))) return [];
    const at = code.search(WRITES);
    return at < 0 ? [] : [{ file: path, line: lineAt(text, at), message: MESSAGE }];
  });
}

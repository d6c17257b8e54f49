import { QuorliteError } from '../../../base/pure/errors.ts';
import type { ClusterId } from '../../../base/pure/ids.ts';
import { newerText } from '../../../cluster/archive/newer.ts';
import { openSurvivor } from '../../../cluster/databases/survivor.ts';
import { confirm } from '../confirm.ts';
import { createLogger } from '../logger.ts';
import type { RecoverOptions } from '../options.ts';
import { type ArchiveCheck, checkArchive } from './archive-check.ts';
import { describe, toJson } from './report.ts';

/**
 * `quorlite recover`: prints the state of a node's Raft logs. If the user confirms, it then makes
 * that node the only member of a new cluster.
 */
export async function recover(options: RecoverOptions): Promise<number> {
  const { data, json, yes, dryRun, separate, acceptLoss } = options;
  const purpose = separate ? 'separate' : 'replace';
  const logger = createLogger({ level: 'warn', format: 'auto' });
  const survivor = await openSurvivor(data, logger);
  try {
    const archive: ArchiveCheck = separate
      ? { kind: 'none' }
      : await checkArchive(survivor, options);
    const found = { ...survivor, archive };
    if (!json) process.stdout.write(describe(found, purpose));
    if (archive.kind === 'unchecked') process.stderr.write(notCompared(archive, acceptLoss));
    if (survivor.isClone && !separate) process.stderr.write(IS_CLONE);
    const onlyShows = dryRun || (json && !yes);
    if (acceptLoss) survivor.acceptLoss();
    else if (!onlyShows) refuseLoss(archive);
    const isWanted = !onlyShows && (yes || (await confirm('Create the new cluster?')));
    const cluster: ClusterId | null = isWanted ? await survivor.makeCluster(purpose) : null;
    if (json) process.stdout.write(toJson(found, cluster));
    else
      process.stdout.write(cluster === null ? NOTHING_DONE : done(survivor.id, cluster, separate));
    return 0;
  } finally {
    await survivor.close();
  }
}

const NOTHING_DONE = 'Nothing was changed. Use --yes to create the new cluster.\n';

const IS_CLONE =
  'Warning: this directory is a clone. If its original still runs, use --separate. Otherwise the ' +
  'new cluster takes over the archive, the automatic backups and the sinks.\n';

function notCompared(
  { url, reason }: Extract<ArchiveCheck, { kind: 'unchecked' }>,
  acceptsLoss: boolean,
): string {
  const later = acceptsLoss
    ? ''
    : ' Otherwise the node does so when it runs: check quorlite status then.';
  return (
    `Warning: the archive ${url} was not compared with this node, and may have newer data. ` +
    `${reason}.\nTo compare them now, give the node's --archive and --archive-key.${later}\n`
  );
}

function refuseLoss(archive: ArchiveCheck): void {
  if (archive.kind !== 'compared' || archive.newer.length === 0) return;
  throw new QuorliteError(
    'invalid-request',
    `Cannot recover this node: the archive has ${newerText(archive.newer)} that the node lacks. ` +
      'Recover a newer node, or start all nodes with --restore-from and new data directories. ' +
      'To give those changes up, add --accept-loss',
  );
}

function done(id: string, cluster: ClusterId, isSeparate: boolean): string {
  const how = isSeparate ? 'with its own addresses' : 'as before';
  return (
    `Node ${id} is now the only member of the new cluster ${cluster}. Start it ${how}. ` +
    'Other nodes must join with empty data directories.\n'
  );
}

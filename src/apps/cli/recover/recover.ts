import type { ClusterId } from '../../../base/pure/ids.ts';
import { openSurvivor } from '../../../cluster/databases/survivor.ts';
import { confirm } from '../confirm.ts';
import { createLogger } from '../logger.ts';
import type { RecoverOptions } from '../options.ts';
import { describe, toJson } from './report.ts';

/**
 * `quorlite recover`: prints the state of a node's Raft logs. If the user confirms, it then makes
 * that node the only member of a new cluster.
 */
export async function recover(options: RecoverOptions): Promise<number> {
  const { data, json, yes, dryRun, separate } = options;
  const purpose = separate ? 'separate' : 'replace';
  const logger = createLogger({ level: 'warn', format: 'auto' });
  const survivor = await openSurvivor(data, logger);
  try {
    if (!json) process.stdout.write(describe(survivor, purpose));
    if (survivor.isClone && !separate) process.stderr.write(IS_CLONE);
    const isWanted = !dryRun && (yes || (!json && (await confirm('Create the new cluster?'))));
    const cluster: ClusterId | null = isWanted ? await survivor.makeCluster(purpose) : null;
    if (json) process.stdout.write(toJson(survivor, cluster));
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

function done(id: string, cluster: ClusterId, isSeparate: boolean): string {
  const how = isSeparate ? 'with its own addresses' : 'as before';
  return (
    `Node ${id} is now the only member of the new cluster ${cluster}. Start it ${how}. ` +
    'Other nodes must join with empty data directories.\n'
  );
}

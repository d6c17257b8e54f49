import { loadSecrets } from '../../base/net/cluster-secrets.ts';
import type { Logger } from '../../base/pure/logger.ts';
import type { ServeOptions } from './options.ts';

const SECRET_FLAGS = [
  ['clusterSecret', '--cluster-secret', '--cluster-secret-file'],
  ['archiveKey', '--archive-key', 'the --config file or QUORLITE_ARCHIVE_KEY'],
] as const;

/** Loads the cluster secret, and warns of secrets that are weak or that others can read. */
export function secretsOf(options: ServeOptions, logger: Logger): ReturnType<typeof loadSecrets> {
  for (const [name, flag, instead] of SECRET_FLAGS) {
    const isShown = process.argv.some((word) => word.split('=')[0] === flag);
    if (isShown && options[name] !== null)
      logger.warn?.(`Other users can read ${flag} in the process list. Use ${instead}`);
  }
  return loadSecrets({ secret: options.clusterSecret, file: options.clusterSecretFile }, logger);
}

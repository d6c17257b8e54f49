/** The secrets with which nodes authenticate each other. A node has two while they are changed. */

import { statSync } from 'node:fs';
import { resolve } from 'node:path';

import { must } from '../pure/assert.ts';
import { messageOf, QuorliteError } from '../pure/errors.ts';
import type { Logger } from '../pure/logger.ts';
import { problemsOf } from '../pure/problems/list.ts';
import { fileOperand, sh } from '../pure/sh.ts';
import { FileChanges } from '../system/file-changes.ts';
import { checkSettingsPaths, readSettingsFile } from '../system/settings-file.ts';

/** The secrets that a node accepts. */
export interface ClusterSecrets {
  /** Never empty, and the preferred one first. It is the same array until they change. */
  readonly current: readonly string[];
}

/** Each further secret can cost a connection attempt. */
const SECRETS_MAX = 4;
const FILE_BYTES_MAX = 16_384;

/** A secret with fewer characters, or fewer different ones, counts as weak. */
const CHARACTERS_MIN = 16;
const DIFFERENT_MIN = 6;

const GENERATE = 'Make one with `openssl rand -hex 32`';

/**
 * Returns the settings for a secret that is given directly, in a file, or not at all.
 *
 * @throws {QuorliteError} `configuration`
 */
export function loadSecrets(
  { secret, file }: { readonly secret: string | null; readonly file: string | null },
  logger: Logger,
): { readonly clusterSecret: string | null; readonly clusterSecrets?: ClusterSecrets } {
  if (file === null) {
    if (secret !== null) warnIfWeak([secret], logger);
    return { clusterSecret: secret };
  }
  if (secret !== null)
    throw unusable(file, 'a secret is also given directly. Put it into the file, or leave it out');
  const clusterSecrets = new SecretFile(file, logger);
  return {
    clusterSecret: must(clusterSecrets.current[0], () => `${file} is empty`),
    clusterSecrets,
  };
}

/** A file with one secret on each line. If it becomes unusable, the previous secrets stay. */
class SecretFile implements ClusterSecrets {
  readonly #file: string;
  readonly #logger: Logger;
  readonly #changes: FileChanges;
  #secrets: readonly string[];

  constructor(file: string, logger: Logger) {
    this.#file = resolve(file);
    this.#logger = logger;
    this.#changes = new FileChanges([this.#file]);
    this.#secrets = readSecrets(file, logger);
    // Otherwise only a new connection would notice that the file has changed.
    problemsOf(logger).watch(() => {
      void this.current;
      return [];
    });
  }

  get current(): readonly string[] {
    if (this.#changes.poll()) this.#reload();
    return this.#secrets;
  }

  #reload(): void {
    const file = this.#file;
    try {
      this.#secrets = readSecrets(file, this.#logger);
      problemsOf(this.#logger).clear({ kind: 'secrets-not-loaded' });
      this.#logger.info?.('Reloaded the cluster secrets', { file, count: this.#secrets.length });
    } catch (error) {
      const reason = messageOf(error);
      const message = `The node keeps its old cluster secrets. ${reason}`;
      problemsOf(this.#logger).raise({ kind: 'secrets-not-loaded', message, fields: { reason } });
    }
  }
}

function readSecrets(file: string, logger: Logger): readonly string[] {
  const lines = readText(file, logger)
    .split(/[\r\n]/)
    .map((line) => line.trim());
  const secrets = [...new Set(lines.filter((line) => line !== '' && !line.startsWith('#')))];
  if (secrets.length === 0) throw unusable(file, `it has no secret. ${GENERATE}`);
  if (secrets.length > SECRETS_MAX || secrets.some((line) => line.startsWith('-----BEGIN')))
    throw unusable(file, `it must have 1 to ${SECRETS_MAX} secrets, each on one line`);
  warnIfWeak(secrets, logger);
  return secrets;
}

function readText(file: string, logger: Logger): string {
  try {
    checkSettingsPaths([file]);
    const status = statSync(file);
    if (!status.isFile() || status.size > FILE_BYTES_MAX)
      throw new Error(`it must be a regular file of at most ${FILE_BYTES_MAX} bytes`);
    if (process.platform !== 'win32' && (status.mode & 0o006) !== 0)
      logger.warn?.(
        'Other users can access the cluster secret. Run ' + sh`chmod o= ${fileOperand(file)}`,
      );
    return readSettingsFile(file);
  } catch (error) {
    throw unusable(file, messageOf(error));
  }
}

function warnIfWeak(secrets: readonly string[], logger: Logger): void {
  if (secrets.some((one) => one.length < CHARACTERS_MIN || new Set(one).size < DIFFERENT_MIN))
    logger.warn?.(`The cluster secret is easy to guess, and it opens all data. ${GENERATE}`);
}

function unusable(file: string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot use ${file} as cluster secret: ${reason}`);
}

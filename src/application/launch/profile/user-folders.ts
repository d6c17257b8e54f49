/** The folders of the user of `--run-as`, where any name can become a link while root uses it. */

import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { SYSTEM_ENVIRONMENT } from '../../../base/system/system-programs.ts';
import { becoming, type UnixAccount } from '../../../process/account.ts';

/** The node waits for these programs, which the user could suspend. */
const PROGRAM_MS = 10_000;

/**
 * Returns a path of `file` that stays in its present folder until it is disposed. The last name
 * can still become a link. Without an account, the path is `file` itself.
 *
 * @throws {QuorliteError} `invalid-request` if the user cannot write that folder
 */
export function pinInMetadata(
  file: string,
  account: UnixAccount | null,
): Disposable & { readonly path: string } {
  if (account === null) return { path: file, [Symbol.dispose]: () => {} };
  const folder = path.dirname(file);
  const descriptor = fs.openSync(folder, fs.constants.O_DIRECTORY);
  const close = (): void => fs.closeSync(descriptor);
  const isOwn = fs.fstatSync(descriptor).uid === account.uid;
  if (isOwn || succeedsAs(account, ['test', '-w', '/proc/self/fd/0'], descriptor))
    return { path: `/proc/self/fd/${descriptor}/${path.basename(file)}`, [Symbol.dispose]: close };
  close();
  throw unwritable(folder, account);
}

/** Makes a folder and its parents as that user. @throws {QuorliteError} `invalid-request` */
export function makeFolderAs(folder: string, account: UnixAccount | null): void {
  if (fs.existsSync(folder)) return;
  if (account === null) fs.mkdirSync(folder, { recursive: true });
  else if (!succeedsAs(account, ['mkdir', '-p', folder], 'ignore'))
    throw unwritable(folder, account);
}

function succeedsAs(
  account: UnixAccount,
  words: readonly string[],
  input: number | 'ignore',
): boolean {
  const { status } = spawnSync('env', [...becoming(account), ...words], {
    cwd: '/',
    env: SYSTEM_ENVIRONMENT,
    stdio: [input, 'ignore', 'ignore'],
    timeout: PROGRAM_MS,
    killSignal: 'SIGKILL',
  });
  return status === 0;
}

function unwritable(folder: string, { uid }: UnixAccount): QuorliteError {
  return new QuorliteError('invalid-request', `the user ${uid} cannot write ${folder}`);
}

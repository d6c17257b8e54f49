import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';

import { checkout } from '../../../../scripts/release/checkout.ts';

/** Returns the archive of the image that a commit builds, under that commit's default name. */
export async function imageOfCommit(commit: string): Promise<string> {
  const cached = join(homedir(), '.cache/quorlite/image', `${commit}-${process.arch}.tar`);
  if (fs.existsSync(cached)) return cached;
  // The build writes into its checkout, which other tests share. It insists on its own Node.
  using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-image-'));
  const build = `cp -a "$1"/. .
    node_modules/node-linux-${process.arch}/bin/node scripts/build-image.ts --fast ${process.arch}
    mv build/oci/quorlite-image-${process.arch}.tar "$2.$$"
    mv "$2.$$" "$2"`;
  fs.mkdirSync(dirname(cached), { recursive: true });
  const words = ['-ec', build, 'sh', await checkout(commit), cached];
  await promisify(execFile)('sh', words, { cwd: work.path });
  return cached;
}

/** The single executables of the previous release and of this commit. */

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';

import { checkout } from '../../../scripts/release/checkout.ts';
import { ROOT } from '../../../scripts/root.ts';
import { PREVIOUS } from '../../releases/releases.ts';
import { installed } from '../volumes/application.ts';

/** Returns the path of the previous release's executable, which its own script builds once. */
export async function previousExecutable(): Promise<string> {
  const file = installed('docker', `quorlite-${PREVIOUS.commit}`);
  if (fs.existsSync(file)) return file;
  const script = join(await checkout(PREVIOUS.commit), 'scripts/release/executable.ts');
  const { writeExecutable, writePayload } = await import(script);
  using work = fs.mkdtempDisposableSync(`${file}.partial-`);
  const partial = join(work.path, 'quorlite');
  writeExecutable(partial, { node: process.execPath, payload: await writePayload(work.path) });
  fs.renameSync(partial, file);
  return file;
}

/** Returns the path of the archive with this commit's executable. */
export function currentArchive(): string {
  const file = join(ROOT, `build/packages/quorlite-linux-${process.arch}.tar.gz`);
  assert(fs.existsSync(file), `This test needs: npm run build:packages -- --fast ${process.arch}`);
  return file;
}

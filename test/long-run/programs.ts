/** A run has its own build of the package, so that work in the checkout cannot change it. */
import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';

import { bundle } from '../../scripts/bundle.ts';
import { ROOT } from '../../scripts/root.ts';
import { assert } from '../../src/base/pure/assert.ts';
import { messageOf } from '../../src/base/pure/errors.ts';

/** The paths of the programs, relative to the run's temporary directory. */
export const PROGRAM_PATHS = {
  node: 'package/dist/cli/main.js',
  brokenNode: 'broken/dist/cli/main.js',
  porcupine: 'porcupine',
} as const;

/** The place in the bundle where a linearizable read begins to confirm the commit index. */
export const CONFIRMED_READ: RegExp =
  /(?<=\.level === ["']linearizable["']\)\s+)this\.#linearizable\(request, deadline, open\)/;
const LOCAL_READ = 'this.#local(request, deadline, 0, open)';

/** Builds the programs `node` and `porcupine` in `directory`. */
export async function buildPrograms(directory: string): Promise<void> {
  buildPorcupine(path.join(directory, PROGRAM_PATHS.porcupine));
  await buildPackage(directory);
}

/** Builds the program `node` in `directory`, and returns the directory of its package. */
export async function buildPackage(directory: string): Promise<string> {
  const built = path.join(directory, 'package');
  await bundle(path.join(built, 'dist'));
  for (const name of ['package.json', 'bin', 'proto'])
    cpSync(path.join(ROOT, name), path.join(built, name), { recursive: true });
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(built, 'node_modules'));
  return built;
}

/** Makes the program `brokenNode`: a copy that answers linearizable reads from its own data. */
export function buildBrokenNode(directory: string): void {
  cpSync(path.join(directory, 'package'), path.join(directory, 'broken'), { recursive: true });
  const chunks = path.join(directory, 'broken/dist/chunks');
  let patches = 0;
  for (const name of readdirSync(chunks).filter((one) => one.endsWith('.js'))) {
    const code = readFileSync(path.join(chunks, name), 'utf8');
    if (!CONFIRMED_READ.test(code)) continue;
    writeFileSync(path.join(chunks, name), code.replace(CONFIRMED_READ, LOCAL_READ));
    patches++;
  }
  assert(patches === 1, () => `${patches} files of the bundle match ${CONFIRMED_READ.source}`);
}

function buildPorcupine(file: string): void {
  const cwd = path.join(import.meta.dirname, 'porcupine');
  try {
    execFileSync('go', ['build', '-buildvcs=false', '-o', file, '.'], { cwd, stdio: 'pipe' });
  } catch (cause) {
    throw new Error(`the checker needs Go 1.27 or newer in PATH: ${messageOf(cause)}`, { cause });
  }
}

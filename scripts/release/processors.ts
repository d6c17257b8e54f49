/** The processors of a release, and Node for each. */

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../root.ts';
import { runTool } from './executable.ts';

/** Debian's and OCI's name for each of Node's. */
export const PROCESSORS: Readonly<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' };

/** Returns the processors that a command line names, or all if it names none. */
export function processorsOf(words: readonly string[]): readonly string[] {
  if (!words.every((one) => one in PROCESSORS)) throw new Error('The processors are x64 and arm64');
  return words.length === 0 ? Object.keys(PROCESSORS) : [...new Set(words)];
}

/** Returns the folder of the Node that the lock file names. npm installs only this machine's. */
export function nodePackage(processor: string, work: string): string {
  const name = `node-linux-${processor}`;
  const { packages } = JSON.parse(fs.readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as {
    readonly packages: Record<string, { readonly version: string; readonly integrity: string }>;
  };
  const locked = packages[`node_modules/${name}`];
  if (locked?.version !== process.versions.node)
    throw new Error(`This needs Node ${locked?.version}. Start it with \`npm run\``);
  const installed = join(ROOT, 'node_modules', name);
  if (fs.existsSync(installed)) return installed;
  const folder = fs.mkdtempSync(join(work, name));
  runTool('npm', 'pack', '--silent', '--pack-destination', folder, `${name}@${locked.version}`);
  const tarball = join(folder, `${name}-${locked.version}.tgz`);
  const hash = createHash('sha512').update(fs.readFileSync(tarball)).digest('base64');
  if (`sha512-${hash}` !== locked.integrity) throw new Error(`${name} differs from the lock file`);
  runTool('tar', '-xf', tarball, '-C', folder, 'package/bin/node');
  return join(folder, 'package');
}

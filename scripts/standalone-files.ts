import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';

import { guideFiles } from './guide-files.ts';
import { ROOT } from './root.ts';

/** The optional package that is left out, because it has a native library for each platform. */
const NATIVE = 'lmdb';

/** Files that no program reads. */
const UNUSED = /\.(?:map|[cm]?ts)$/;

type Manifest = Partial<
  Record<'dependencies' | 'optionalDependencies' | 'peerDependencies', Record<string, string>>
>;

/**
 * Lists the files that the built package needs to run by itself, relative to the repository: its
 * own, and those of its dependencies and optional packages, as `npm ci` has installed them.
 */
export function standaloneFiles(): string[] {
  if (!existsSync(join(ROOT, 'dist/console'))) throw new Error('Run `npm run build` first');
  const files = [...['bin', 'dist'].map((name) => join(ROOT, name)), ...standalonePackages()]
    .flatMap((directory) => readdirSync(directory, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile() && !UNUSED.test(entry.name))
    .map(({ parentPath, name }) => relative(ROOT, join(parentPath, name)).replaceAll(sep, '/'));
  return [...new Set(['package.json', ...guideFiles(), ...files])].toSorted();
}

/** Lists the folders of those dependencies and optional packages. */
export function standalonePackages(): string[] {
  const packages = new Set([ROOT]);
  for (const directory of packages) {
    const manifest = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as Manifest;
    const optional =
      directory === ROOT ? { ...manifest.optionalDependencies, ...manifest.peerDependencies } : {};
    for (const name of Object.keys({ ...manifest.dependencies, ...optional }))
      if (name !== NATIVE && !name.startsWith('@types/'))
        packages.add(findPackage(name, directory));
  }
  packages.delete(ROOT);
  return [...packages].toSorted();
}

/** Finds the package `name` as Node does for code in `directory`. */
export function findPackage(name: string, directory: string): string {
  const path = join(directory, 'node_modules', name);
  if (existsSync(path)) return path;
  if (directory === dirname(directory)) throw new Error(`${name} is missing: run \`npm ci\``);
  return findPackage(name, dirname(directory));
}

import { readdirSync, statSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { contentHashOf, INSTALLED_PACKAGES } from '../../scripts/content-hash.ts';
import { listFiles } from '../../scripts/files.ts';
import { ROOT } from '../../scripts/root.ts';
import { fillFromCache } from './cache.ts';
import { run } from './commands.ts';
import { copySources, listSources } from './sources.ts';

/** Has the tarball of this checkout, and its installation. */
const CACHE = join(ROOT, 'node_modules/.cache/quorlite-package');

type InstallSource = 'git' | 'tarball' | { readonly built: string };

/**
 * An application that has installed quorlite with the files of this checkout.
 * The dependencies have the versions of the lockfile, so no release of another project changes a
 * test's result. npm takes them from its cache, which `npm ci` has filled.
 */
export class Installed implements AsyncDisposable {
  /** A temporary folder. Nothing is installed in it or above it. */
  readonly root: string;
  readonly application: string;
  /** The file that was installed, unless the source is Git. */
  readonly tarball: string;
  readonly #repository: string;

  constructor(root: string) {
    this.root = root;
    this.application = join(root, 'application');
    this.tarball = join(root, 'quorlite.tgz');
    this.#repository = join(root, 'repository');
  }

  /**
   * Installs the files of this checkout, from a new repository or from their tarball. The tarball
   * is packed and installed once for the same files, and later calls get a copy. With `built`,
   * installs the tarball of that other checkout instead.
   */
  static async from(source: InstallSource): Promise<Installed> {
    const installed = new Installed(await mkdtemp(join(tmpdir(), 'quorlite-package-')));
    try {
      if (source === 'git') await installed.#installFromGit();
      else if (source === 'tarball') await installed.#copyOrInstallTarball();
      else await installed.#installTarballOf(source.built, ['--ignore-scripts']);
    } catch (error) {
      await installed[Symbol.asyncDispose]();
      throw error;
    }
    return installed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.root, { recursive: true, force: true });
  }

  async #installFromGit(): Promise<void> {
    copySources(this.#repository);
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
    for (const args of [['init'], ['add', '.'], [...author, 'commit', '--no-gpg-sign', '-qm.']])
      await run(this.#repository, 'git', args);
    await this.#install(`git+${pathToFileURL(this.#repository).href}`);
  }

  async #copyOrInstallTarball(): Promise<void> {
    const inputs = [...listSources(), INSTALLED_PACKAGES, ...listFiles(ROOT, 'test/package')];
    const make = async (): Promise<void> => {
      copySources(this.#repository);
      await symlink(join(ROOT, 'node_modules'), join(this.#repository, 'node_modules'));
      await this.#installTarballOf(this.#repository, []);
      await rm(this.#repository, { recursive: true });
    };
    await fillFromCache(this.root, { cache: CACHE, key: contentHashOf(inputs), make });
  }

  async #installTarballOf(checkout: string, flags: readonly string[]): Promise<void> {
    const args = ['pack', '--silent', '--pack-destination', this.root, ...flags];
    const name = await run(checkout, 'npm', args);
    await rename(join(this.root, name.trim()), this.tarball);
    await this.#install(this.tarball);
  }

  async #install(source: string): Promise<void> {
    await mkdir(this.application);
    await writeFile(join(this.application, 'package.json'), '{ "type": "module" }');
    await writeFile(join(this.application, 'package-lock.json'), await lockedDependencies());
    const flags = ['--prefer-offline', '--no-audit', '--no-fund'];
    await run(this.application, 'npm', ['install', ...flags, source]);
  }
}

/** Lists the files below a folder, sorted, by their paths relative to it. */
export function filesIn(folder: string): string[] {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return paths.filter((path) => statSync(join(folder, path)).isFile()).sort();
}

/** Returns a lockfile for an empty project. npm uses the packages in it that it comes to need. */
async function lockedDependencies(): Promise<string> {
  const text = await readFile(join(ROOT, 'package-lock.json'), 'utf8');
  const { packages } = JSON.parse(text) as { packages: Record<string, { dev?: boolean }> };
  const needed = Object.entries(packages).filter(([, entry]) => 'integrity' in entry && !entry.dev);
  return JSON.stringify({
    lockfileVersion: 3,
    packages: { '': {}, ...Object.fromEntries(needed) },
  });
}

import { execFile } from 'node:child_process';
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

import { listFiles } from '../../scripts/files.ts';
import { ROOT } from '../../scripts/root.ts';

/** In a Git worktree, `.git` is a file. A copy would make Git change the real repository. */
const NOT_COPIED = /^(?:\.git$|test\/|sim\/)/;

/** Variables of the test run, and of a Git hook that may have started it. */
const NOT_INHERITED = /^(?:QUORLITE_TEST_BUILT$|NODE_TEST_CONTEXT$|GIT_)/;

type InstallSource = 'git' | 'tarball' | { readonly built: string };

/** Runs a program in `cwd`, and returns its output. The error of a failure contains the output. */
export async function run(cwd: string, file: string, args: readonly string[]): Promise<string> {
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name)),
  );
  env['QUORLITE_MACHINE'] = 'none';
  try {
    return (await promisify(execFile)(file, args, { cwd, env })).stdout;
  } catch (cause) {
    const { stdout, message } = cause as { stdout: string; message: string };
    throw new Error(`${message}\n${stdout}`, { cause });
  }
}

/**
 * An application that has installed quorlite with the files of this checkout.
 * The dependencies have the versions of the lockfile, so no release of another project changes a
 * test's result. npm takes them from its cache, which `npm ci` has filled.
 */
export class Installed implements AsyncDisposable {
  /** A temporary folder. Nothing is installed in it or above it. */
  readonly root: string;
  readonly application: string;
  readonly #repository: string;

  constructor(root: string) {
    this.root = root;
    this.application = join(root, 'application');
    this.#repository = join(root, 'repository');
  }

  /**
   * Commits the files of this checkout to a new repository, and installs it or its tarball. With
   * `built`, installs the tarball of that other checkout instead.
   */
  static async from(source: InstallSource): Promise<Installed> {
    const installed = new Installed(await mkdtemp(join(tmpdir(), 'quorlite-package-')));
    try {
      await installed.#install(await installed.#prepare(source));
    } catch (error) {
      await installed[Symbol.asyncDispose]();
      throw error;
    }
    return installed;
  }

  /** Runs `npm pack` in the repository, and returns the folder with the unpacked tarball. */
  async pack(): Promise<string> {
    await run(this.root, 'tar', ['-xzf', await this.#tarball()]);
    return join(this.root, 'package');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.root, { recursive: true, force: true });
  }

  /** Returns the argument of `npm install`. */
  async #prepare(source: InstallSource): Promise<string> {
    if (typeof source === 'object') {
      const args = ['pack', '--silent', '--ignore-scripts', '--pack-destination', this.root];
      return join(this.root, (await run(source.built, 'npm', args)).trim());
    }
    await this.#commit();
    return source === 'git' ? `git+${pathToFileURL(this.#repository).href}` : this.#tarball();
  }

  async #commit(): Promise<void> {
    for (const file of listFiles(ROOT).filter((path) => !NOT_COPIED.test(path)))
      await cp(join(ROOT, file), join(this.#repository, file));
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
    for (const args of [['init'], ['add', '.'], [...author, 'commit', '--no-gpg-sign', '-qm.']])
      await run(this.#repository, 'git', args);
  }

  async #tarball(): Promise<string> {
    await symlink(join(ROOT, 'node_modules'), join(this.#repository, 'node_modules'));
    const name = await run(this.#repository, 'npm', ['pack', '--silent']);
    return join(this.#repository, name.trim());
  }

  async #install(source: string): Promise<void> {
    await mkdir(this.application);
    await writeFile(join(this.application, 'package.json'), '{ "type": "module" }');
    await writeFile(join(this.application, 'package-lock.json'), await lockedDependencies());
    const flags = ['--prefer-offline', '--no-audit', '--no-fund'];
    await run(this.application, 'npm', ['install', ...flags, source]);
  }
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

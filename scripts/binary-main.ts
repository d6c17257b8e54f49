// The entry point of the single executable. Worker threads, WebAssembly and gRPC need real files,
// so it unpacks the package once, and then runs it with the Node that is part of the executable.

import fs from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { getAsset } from 'node:sea';
import { brotliDecompressSync } from 'node:zlib';

import { syncTree } from '../src/base/disk/durable.ts';
import { messageOf } from '../src/base/pure/errors.ts';

const { name, files } = JSON.parse(getAsset('index', 'utf8')) as {
  readonly name: string;
  readonly files: readonly (readonly [file: string, size: number])[];
};
// quorlite starts its other processes as `node SCRIPT …`, and this executable is that `node`.
const [, , script = ''] = process.argv;
if (/[/\\]dist[/\\]cli[/\\]main\.js$/.test(script)) process.argv.splice(2, 1);
const helper = /\/dist\/run\/[\w-]+\.js$/.exec(script)?.[0];
// An upgrade may have replaced this file under a running node, whose helpers must keep its version.
const isUnpacked = helper !== undefined && fs.existsSync(script);
if (isUnpacked) start(path.resolve(script));
else void findPackage().then((root) => start(path.join(root, helper ?? 'start.cjs')));

/** Code in the executable cannot import a file, but a module that it requires can. */
function start(entry: string): void {
  createRequire(entry)(entry);
}

/** Returns the unpacked package: in a cache, or else in a directory that lasts until the exit. */
async function findPackage(): Promise<string> {
  try {
    const { CACHE_DIRECTORY: all, XDG_CACHE_HOME: shared } = process.env;
    // systemd joins the entries of CacheDirectory= with colons.
    const own = all?.split(path.delimiter)[0];
    const cache = own || path.join(shared || path.join(os.homedir(), '.cache'), 'quorlite');
    const target = path.resolve(cache, name);
    checkOwner(target);
    fs.mkdirSync(cache, { recursive: true, mode: 0o700 });
    if (isWhole(target)) return target;
    const fresh = unpack(cache);
    try {
      // Otherwise a power failure can leave files with the right sizes and wrong bytes.
      await syncTree(fresh);
      if (!isWhole(target)) fs.rmSync(target, { recursive: true, force: true });
      fs.renameSync(fresh, target);
    } catch (error) {
      fs.rmSync(fresh, { recursive: true, force: true });
      // Another process may have been faster.
      if (!isWhole(target)) throw error;
    }
    return target;
  } catch (first) {
    try {
      const temporary = unpack(os.tmpdir());
      process.once('exit', () => fs.rmSync(temporary, { recursive: true, force: true }));
      return temporary;
    } catch (second) {
      const remedy = 'Set CACHE_DIRECTORY to a directory that this user can write';
      console.error(
        `quorlite: Cannot unpack itself: ${[first, second].map(messageOf).join('; ')}. ${remedy}`,
      );
      return process.exit(1);
    }
  }
}

/** Under `sudo -E`, root must neither run another user's files, nor leave its own among them. */
function checkOwner(file: string): void {
  const owner = fs.statSync(file, { throwIfNoEntry: false })?.uid;
  if (owner === undefined && file !== path.dirname(file)) checkOwner(path.dirname(file));
  else if (process.getuid?.() === 0 && owner !== 0) throw new Error(`${file} is not root's`);
}

/** A cleaner of caches can leave files empty or missing. */
function isWhole(root: string): boolean {
  const sizeOf = (file: string): number | undefined =>
    fs.statSync(path.join(root, file), { throwIfNoEntry: false })?.size;
  return files.every(([file, size]) => sizeOf(file) === size);
}

/** Writes the files into a new directory in `parent`. The application's user may read them. */
function unpack(parent: string): string {
  const root = fs.mkdtempSync(path.join(parent, 'quorlite-unpacked-'));
  const bytes = brotliDecompressSync(getAsset('files'));
  let at = 0;
  try {
    fs.chmodSync(root, 0o755);
    for (const [file, size] of files) {
      fs.mkdirSync(path.dirname(path.join(root, file)), { recursive: true, mode: 0o755 });
      fs.writeFileSync(path.join(root, file), bytes.subarray(at, at + size), { mode: 0o644 });
      at += size;
    }
  } catch (error) {
    fs.rmSync(root, { recursive: true, force: true });
    throw error;
  }
  return root;
}

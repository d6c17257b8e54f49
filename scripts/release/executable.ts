// One executable with Node and the package in it.
// See https://nodejs.org/api/single-executable-applications.html.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';

import { build } from 'rolldown';

import { VERSION } from '../../src/base/pure/version.ts';
import { executableNotices, NOTICES } from '../notices/notices.ts';
import { ROOT } from '../root.ts';
import { standaloneFiles } from '../standalone-files.ts';

/** The text in Node's executable that postject changes to announce the application. */
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';

/** Runs a program in the repository. */
export function runTool(program: string, ...args: readonly string[]): void {
  execFileSync(program, args, { cwd: ROOT, stdio: 'inherit' });
}

/**
 * Packs the built package into a file in the folder `work`, and returns its path. The file suits
 * this version of Node on any processor. The folder `cache` gets the files that the executable
 * would unpack there at its first start.
 */
export async function writePayload(work: string, cache?: string): Promise<string> {
  const files = new Map(standaloneFiles().map((file) => [file, fs.readFileSync(join(ROOT, file))]));
  files.set('start.cjs', Buffer.from("import('./bin/quorlite.js');\n"));
  files.set(NOTICES, Buffer.from(executableNotices()));
  const params = { [constants.BROTLI_PARAM_QUALITY]: 6 };
  const packed = brotliCompressSync(Buffer.concat([...files.values()]), { params });
  const name = `${VERSION}-${createHash('sha256').update(packed).digest('hex').slice(0, 16)}`;
  if (cache !== undefined) writeFiles(join(cache, name), files);
  const sizes = [...files].map(([file, { length }]) => [file, length]);
  const save = (file: string, content: string | Uint8Array): string => {
    fs.writeFileSync(join(work, file), content);
    return join(work, file);
  };
  // Node requires the entry point to be one CommonJS file.
  const main = join(work, 'main.cjs');
  await build({
    cwd: ROOT,
    input: 'scripts/binary-main.ts',
    platform: 'node',
    output: { file: main, format: 'cjs' },
  });
  const config = {
    main,
    output: join(work, 'blob'),
    disableExperimentalSEAWarning: true,
    assets: {
      files: save('files', packed),
      index: save('index', JSON.stringify({ name, files: sizes })),
    },
  };
  runTool(process.execPath, '--experimental-sea-config', save('config', JSON.stringify(config)));
  return config.output;
}

/** Writes a copy of the program `node` that runs the payload. */
export function writeExecutable(
  file: string,
  { node, payload }: { readonly node: string; readonly payload: string },
): void {
  const isMac = process.platform === 'darwin' && node === process.execPath;
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.rmSync(file, { force: true });
  fs.copyFileSync(node, file);
  fs.chmodSync(file, 0o755);
  if (isMac) runTool('codesign', '--remove-signature', file);
  const how = ['--sentinel-fuse', FUSE, ...(isMac ? ['--macho-segment-name', 'NODE_SEA'] : [])];
  const postject = 'node_modules/postject/dist/cli.js';
  runTool(process.execPath, postject, file, 'NODE_SEA_BLOB', payload, ...how);
  if (isMac) runTool('codesign', '--sign', '-', file);
}

/** Writes files by their paths in `folder`, and creates their parents. */
export function writeFiles(folder: string, files: ReadonlyMap<string, string | Uint8Array>): void {
  for (const [file, content] of files) {
    fs.mkdirSync(dirname(join(folder, file)), { recursive: true });
    fs.writeFileSync(join(folder, file), content);
  }
}

// npm run build:binary: writes build/quorlite, one executable with Node and the package in it. It
// runs on the platform that built it. See https://nodejs.org/api/single-executable-applications.html.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';

import { build } from 'rolldown';

import { VERSION } from '../src/base/pure/version.ts';
import { ROOT } from './root.ts';
import { standaloneFiles } from './standalone-files.ts';

/** The text in Node's executable that postject changes to announce the application. */
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';

const run = (program: string, ...args: readonly string[]): void =>
  void execFileSync(program, args, { cwd: ROOT, stdio: 'inherit' });

run(process.execPath, 'scripts/build.ts');
const files = new Map(standaloneFiles().map((file) => [file, fs.readFileSync(join(ROOT, file))]));
files.set('start.cjs', Buffer.from("import('./bin/quorlite.js');\n"));
const params = { [constants.BROTLI_PARAM_QUALITY]: 6 };
const packed = brotliCompressSync(Buffer.concat([...files.values()]), { params });
const name = `${VERSION}-${createHash('sha256').update(packed).digest('hex').slice(0, 16)}`;
const sizes = [...files].map(([file, { length }]) => [file, length]);

using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-binary-'));
const save = (file: string, content: string | Uint8Array): string => {
  fs.writeFileSync(join(work.path, file), content);
  return join(work.path, file);
};
// Node requires the entry point to be one CommonJS file.
const main = join(work.path, 'main.cjs');
await build({
  cwd: ROOT,
  input: 'scripts/binary-main.ts',
  platform: 'node',
  output: { file: main, format: 'cjs' },
});
const config = {
  main,
  output: join(work.path, 'blob'),
  disableExperimentalSEAWarning: true,
  assets: {
    files: save('files', packed),
    index: save('index', JSON.stringify({ name, files: sizes })),
  },
};
run(process.execPath, '--experimental-sea-config', save('config', JSON.stringify(config)));

const binary = join(ROOT, 'build', process.platform === 'win32' ? 'quorlite.exe' : 'quorlite');
const isMac = process.platform === 'darwin';
fs.mkdirSync(join(ROOT, 'build'), { recursive: true });
fs.rmSync(binary, { force: true });
fs.copyFileSync(process.execPath, binary);
fs.chmodSync(binary, 0o755);
if (isMac) run('codesign', '--remove-signature', binary);
const how = ['--sentinel-fuse', FUSE, ...(isMac ? ['--macho-segment-name', 'NODE_SEA'] : [])];
const postject = 'node_modules/postject/dist/cli.js';
run(process.execPath, postject, binary, 'NODE_SEA_BLOB', config.output, ...how);
if (isMac) run('codesign', '--sign', '-', binary);
console.log(`${binary}: ${Math.round(fs.statSync(binary).size / 2 ** 20)} MiB`);

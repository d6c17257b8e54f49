// npm run build:binary: writes build/quorlite, the single executable for this platform.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { runTool, writeExecutable, writePayload } from './release/executable.ts';
import { ROOT } from './root.ts';

runTool(process.execPath, 'scripts/build.ts');
using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-binary-'));
const binary = join(ROOT, 'build', process.platform === 'win32' ? 'quorlite.exe' : 'quorlite');
writeExecutable(binary, { node: process.execPath, payload: await writePayload(work.path) });
console.log(`${binary}: ${Math.round(fs.statSync(binary).size / 2 ** 20)} MiB`);

// npm run build: compiles src/ to dist/, which is deleted first so that no stale file remains.

import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { bundle } from './bundle.ts';
import { ROOT } from './root.ts';

rmSync(join(ROOT, 'dist'), { recursive: true, force: true });
await bundle();
const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
const { status } = spawnSync(process.execPath, [tsc, '-p', 'tsconfig.build.json'], {
  cwd: ROOT,
  stdio: 'inherit',
});
await import('./build-console.ts');
process.exitCode = status ?? 1;

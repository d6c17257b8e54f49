// npm run build: compiles src/ to dist/, which is deleted first so that no stale file remains. It
// also writes the man page, the manual's moved pages, and the npm package's third-party notices.

import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { bundle } from './bundle.ts';
import { writeMovedPages } from './moved-pages.ts';
import { NOTICES, npmNotices } from './notices/notices.ts';
import { pruneTypes } from './prune-types.ts';
import { ROOT } from './root.ts';

rmSync(join(ROOT, 'dist'), { recursive: true, force: true });
await bundle();
const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
execFileSync(process.execPath, [tsc, '-p', 'tsconfig.build.json'], { cwd: ROOT, stdio: 'inherit' });
pruneTypes();
await import('./build-console.ts');
const page = execFileSync(process.execPath, [join(ROOT, 'dist/cli/main.js'), 'help', '--man']);
writeFileSync(join(ROOT, 'dist/quorlite.1'), page);
writeMovedPages();
writeFileSync(join(ROOT, NOTICES), npmNotices());

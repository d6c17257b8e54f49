// node scripts/standalone.ts DIRECTORY: copies the built package there, with all that it can load.

import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { NOTICES, standaloneNotices } from './notices/notices.ts';
import { ROOT } from './root.ts';
import { standaloneFiles } from './standalone-files.ts';

const [, , directory] = process.argv;
if (directory === undefined) throw new Error('Usage: node scripts/standalone.ts DIRECTORY');
for (const file of standaloneFiles()) cpSync(join(ROOT, file), join(directory, file));
writeFileSync(join(directory, NOTICES), standaloneNotices());

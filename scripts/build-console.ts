// npm run build:console: builds the web console into dist/console/, with a gzip copy of each file.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';

import { build, type Plugin } from 'vite';

import { ROOT } from './root.ts';

/** Vite would only warn, and leave a module that fails in the browser. */
const refuseNodeModules: Plugin = {
  name: 'refuse-node-modules',
  enforce: 'pre',
  resolveId(source, importer) {
    if (isBuiltin(source))
      this.error(`The console must not load ${importer}, because that imports ${source}`);
  },
};

const outDir = join(ROOT, 'dist/console');
await build({
  root: join(ROOT, 'console'),
  base: './',
  configFile: false,
  logLevel: 'warn',
  plugins: [refuseNodeModules],
  build: {
    outDir,
    emptyOutDir: true,
    assetsDir: '',
    // Do not inline assets as data: URLs, because the content security policy forbids those.
    assetsInlineLimit: 0,
    rolldownOptions: { checks: { bundlerTimings: false } },
    license: { fileName: 'LICENSES.md' },
  },
});
for (const name of readdirSync(outDir).filter((one) => !one.endsWith('.md'))) {
  const file = join(outDir, name);
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file), { level: 9 }));
}

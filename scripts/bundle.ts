import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { build } from 'rolldown';

import { PROGRAMS } from '../src/base/system/package-files.ts';
import { ROOT } from './root.ts';
import { type Manifest, exportedSources } from './tidy/manifest.ts';

/**
 * Writes the package's JavaScript to `dist`. Modules that are always loaded together are merged
 * into one file, because loading hundreds of small files slows the start of every process and
 * worker thread. Dependencies are not bundled.
 */
export async function bundle(): Promise<void> {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  const { dependencies, peerDependencies } = manifest;
  const exported = exportedSources(manifest).flatMap(
    ({ source }) => /^src\/(.*)\.ts$/.exec(source)?.[1] ?? [],
  );
  const entries = [...exported.map((name) => [name, name] as const), ...Object.entries(PROGRAMS)];
  await build({
    cwd: ROOT,
    input: Object.fromEntries(entries.map(([name, source]) => [name, `./src/${source}.ts`])),
    platform: 'neutral',
    external: [/^node:/, ...Object.keys({ ...dependencies, ...peerDependencies })],
    // The package must run on Node 22, which does not support `using` declarations.
    transform: { target: 'es2024' },
    checks: { bundlerTimings: false },
    output: { dir: 'dist', chunkFileNames: 'chunks/[name].js', sourcemap: true, comments: false },
  });
}

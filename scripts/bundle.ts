import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { build } from 'rolldown';

import { PROGRAMS } from '../src/package/files.ts';
import { ROOT } from './root.ts';

/**
 * Writes the package's JavaScript to `dist`. Modules that are always loaded together are merged
 * into one file, because loading hundreds of small files slows the start of every process and
 * worker thread. Dependencies are not bundled.
 */
export async function bundle(): Promise<void> {
  const manifest = readFileSync(join(ROOT, 'package.json'), 'utf8');
  const { exports, dependencies, peerDependencies } = JSON.parse(manifest) as {
    readonly dependencies: object;
    readonly peerDependencies: object;
    readonly exports: Readonly<Record<string, string | { readonly default: string }>>;
  };
  const exported = Object.values(exports)
    .filter((target) => typeof target !== 'string')
    .map((target) => target.default.slice('./dist/'.length, -'.js'.length));
  await build({
    cwd: ROOT,
    input: Object.fromEntries([...exported, ...PROGRAMS].map((name) => [name, `./src/${name}.ts`])),
    platform: 'neutral',
    external: [/^node:/, ...Object.keys({ ...dependencies, ...peerDependencies })],
    // The package must run on Node 22, which does not support `using` declarations.
    transform: { target: 'es2024' },
    checks: { bundlerTimings: false },
    output: { dir: 'dist', chunkFileNames: 'chunks/[name].js', sourcemap: true, comments: false },
  });
}

import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

import { build, type BuildOptions, type Plugin } from 'rolldown';

import { PROGRAMS } from '../src/base/system/package-files.ts';
import { ROOT } from './root.ts';
import { type Manifest, exportedSources } from './tidy/manifest.ts';

/**
 * An `import` of `node:http` reads all its exports, which loads Node's `fetch` and HTTP/2 code. A
 * node uses neither. This replaces it with a module that reads only the exports listed here.
 */
const LEAN_HTTP: Plugin = {
  name: 'lean-http',
  resolveId: { filter: { id: /^node:http$/ }, handler: () => 'lean-http' },
  load: {
    filter: { id: /^lean-http$/ },
    handler: () =>
      'export const { Agent, createServer, request, STATUS_CODES } = ' +
      "process.getBuiltinModule('node:http');",
  },
};

/**
 * Node resolves each import of each file, which costs more than parsing a few unused functions. So
 * small modules that many entry points share are merged. They are pure, and load nothing else.
 */
const COMMON_CHUNKS = [
  { name: 'base-pure', test: /src[\\/]base[\\/]pure[\\/]/, minShareCount: 2 },
  {
    name: 'sqlite-pure',
    test: /src[\\/]sqlite[\\/](?:request|result|text)[\\/]/,
    minShareCount: 8,
  },
];

/**
 * These start once for each volume in a failover. As one file without unused code, each loads in
 * about half the time.
 */
const SELF_CONTAINED: ReadonlySet<string> = new Set<keyof typeof PROGRAMS>([
  'run/mount',
  'run/sweeper',
  'workers/volume',
]);

/**
 * Writes the package's JavaScript to `directory`. Modules that are always loaded together are
 * merged into one file, because loading hundreds of small files slows the start of every process
 * and worker thread. Dependencies are not bundled.
 */
export async function bundle(directory = 'dist'): Promise<void> {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  const { dependencies, optionalDependencies, peerDependencies } = manifest;
  const packages = Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies });
  const exported = exportedSources(manifest).flatMap(
    ({ source }) => /^src\/(.*)\.ts$/.exec(source)?.[1] ?? [],
  );
  const entries = [...exported.map((name) => [name, name] as const), ...Object.entries(PROGRAMS)];
  const options = {
    cwd: ROOT,
    platform: 'neutral',
    plugins: [LEAN_HTTP],
    external: [/^node:(?!http$)/, ...packages.map((name) => new RegExp(`^${name}(?:/|$)`))],
    // The package must run on Node 22, which does not support `using` declarations.
    transform: { target: 'es2024' },
    checks: { bundlerTimings: false },
    output: {
      dir: directory,
      chunkFileNames: 'chunks/[name].js',
      sourcemap: true,
      // Stack traces need only the positions. The sources would be a sixth of an installation.
      sourcemapExcludeSources: true,
      comments: false,
    },
  } satisfies BuildOptions;
  const inputs = entries.map(([name, source]) => [name, `./src/${source}.ts`] as const);
  await write(directory, {
    ...options,
    input: Object.fromEntries(inputs.filter(([name]) => !SELF_CONTAINED.has(name))),
    output: { ...options.output, codeSplitting: { groups: COMMON_CHUNKS } },
  });
  for (const [name, file] of inputs)
    if (SELF_CONTAINED.has(name)) await write(directory, { ...options, input: { [name]: file } });
}

/** Builds, and replaces only the files that differ. Another run of tests may be loading them. */
async function write(directory: string, options: BuildOptions): Promise<void> {
  const { output } = await build({ ...options, write: false });
  for (const piece of output) {
    const file = resolve(ROOT, directory, piece.fileName);
    const content = Buffer.from(piece.type === 'chunk' ? piece.code : piece.source);
    if (existsSync(file) && content.equals(readFileSync(file))) continue;
    mkdirSync(dirname(file), { recursive: true });
    const partial = `${file}.${process.pid}`;
    writeFileSync(partial, content);
    renameSync(partial, file);
  }
}

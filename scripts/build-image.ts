// npm run build:image [-- [--fast] [--name NAME:TAG] [x64] [arm64]]: writes the container image for
// Kubernetes to build/oci, as an archive for each processor and one for both. It needs Debian's apt
// and GNU tar, but no registry, container engine or emulator. With --fast, it does not compress,
// and reuses Debian's files and the console from the last build.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { parseArgs } from 'node:util';

import { must } from '../src/base/pure/assert.ts';
import { VERSION } from '../src/base/pure/version.ts';
import { DEFAULT_IMAGE, isImageName } from '../src/cli/init/kubernetes/image-name.ts';
import { bundle } from './bundle.ts';
import { executableNotices, NOTICES } from './notices/notices.ts';
import { runTool, writeExecutable, writePayload } from './release/executable.ts';
import { type ContainerImage, layerOf, tarOf, writeImageArchive } from './release/oci.ts';
import { nodePackage, PROCESSORS, processorsOf } from './release/processors.ts';
import { ROOT } from './root.ts';

const OUT = join(ROOT, 'build/oci');
const BASE_SCRIPT = 'scripts/release/image-base';

/** The image has the executable's files unpacked here, which shortens each start of a pod. */
const UNPACKED = '/usr/lib/quorlite';

const CONFIG = {
  Entrypoint: ['quorlite'],
  Env: ['PATH=/usr/sbin:/usr/bin', `CACHE_DIRECTORY=${UNPACKED}`],
  Labels: {
    'org.opencontainers.image.title': 'quorlite',
    'org.opencontainers.image.version': VERSION,
  },
};

const { values, positionals } = parseArgs({
  options: {
    fast: { type: 'boolean', default: false },
    name: { type: 'string', default: DEFAULT_IMAGE },
  },
  allowPositionals: true,
});
const wanted = processorsOf(positionals);
if (!isImageName(values.name) || !/^[^@]+\/[^@]+:[^@/]+$/.test(values.name))
  throw new Error(`--name needs a host, a name and a tag, as in ${DEFAULT_IMAGE}`);

process.umask(0o022);
await buildPackage();
using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-image-'));
const top = join(work.path, 'top');
const payload = await writePayload(work.path, join(top, UNPACKED));
fs.rmSync(OUT, { recursive: true, force: true });
fs.mkdirSync(OUT, { recursive: true });
const built = new Map(wanted.map((processor) => [processor, imageFor(processor)]));
for (const [processor, image] of built) save(`quorlite-image-${processor}.tar`, [image]);
if (built.size > 1) save('quorlite-image.tar', [...built.values()]);

async function buildPackage(): Promise<void> {
  if (!values.fast) return runTool(process.execPath, 'scripts/build.ts');
  await bundle();
  await import('./refresh-console.ts');
}

function imageFor(processor: string): ContainerImage {
  const architecture = must(PROCESSORS[processor], () => `${processor} has no architecture`);
  const node = nodePackage(processor, work.path);
  writeExecutable(join(top, 'usr/bin/quorlite'), { node: join(node, 'bin/node'), payload });
  const documents = join(top, 'usr/share/doc/quorlite');
  fs.mkdirSync(documents, { recursive: true });
  fs.writeFileSync(join(documents, 'copyright'), fs.readFileSync(join(ROOT, 'LICENSE')));
  fs.writeFileSync(join(documents, NOTICES), executableNotices());
  const layers = [baseTar(architecture), tarOf(top)].map((tar) => layerOf(tar, !values.fast));
  return { architecture, config: CONFIG, layers };
}

/** Only --fast reads the cache, because a release needs Debian's latest security updates. */
function baseTar(architecture: string): Buffer {
  const hash = createHash('sha256');
  for (const script of [BASE_SCRIPT, 'scripts/release/debian.sh'])
    hash.update(fs.readFileSync(join(ROOT, script)));
  const name = `${architecture}-${hash.digest('hex').slice(0, 16)}.tar`;
  const cached = join(homedir(), '.cache/quorlite/image', name);
  if (values.fast && fs.existsSync(cached)) return fs.readFileSync(cached);
  const folder = join(work.path, architecture);
  runTool('bash', BASE_SCRIPT, architecture, folder);
  const tar = tarOf(folder);
  const partial = `${cached}.${process.pid}`;
  fs.mkdirSync(dirname(cached), { recursive: true });
  fs.writeFileSync(partial, tar, { flush: true });
  fs.renameSync(partial, cached);
  return tar;
}

function save(name: string, images: readonly ContainerImage[]): void {
  const file = join(OUT, name);
  writeImageArchive(file, values.name, images);
  const sizeMiB = Math.round(fs.statSync(file).size / 2 ** 20);
  console.log(`${relative(ROOT, file)}: ${values.name}, ${sizeMiB} MiB`);
}

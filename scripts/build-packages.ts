// npm run build:packages [-- [--fast] [x64] [arm64]]: writes a .deb and an archive for each
// processor, and SHA256SUMS, to build/packages. It packs `dist` as it is, and needs dpkg-deb and
// GNU tar. With --fast, it hardly compresses.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';

import { must } from '../src/base/pure/assert.ts';
import { COMPLETION_SCRIPTS } from '../src/cli/help/completion-scripts.ts';
import { guideFiles } from './guide-files.ts';
import { executableNotices, NOTICES } from './notices/notices.ts';
import { GUIDES, MAN_PAGE, writeDeb } from './release/deb.ts';
import { runTool, writeExecutable, writeFiles, writePayload } from './release/executable.ts';
import { nodePackage, processorsOf } from './release/processors.ts';
import { ROOT } from './root.ts';

const OUT = join(ROOT, 'build/packages');

/** The shells look here in both /usr and /usr/local. Only Debian's zsh differs, in /usr. */
const COMPLETION_PATHS: Readonly<Record<string, string>> = {
  bash: 'share/bash-completion/completions/quorlite',
  zsh: 'share/zsh/site-functions/_quorlite',
  fish: 'share/fish/vendor_completions.d/quorlite.fish',
};

const { values, positionals } = parseArgs({
  options: { fast: { type: 'boolean' } },
  allowPositionals: true,
});
const wanted = processorsOf(positionals);

process.umask(0o022);
using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-packages-'));
const payload = await writePayload(work.path);
const companions = new Map<string, string | Uint8Array>([
  ['LICENSE', fs.readFileSync(join(ROOT, 'LICENSE'))],
  [NOTICES, executableNotices()],
  [MAN_PAGE, fs.readFileSync(join(ROOT, 'dist/quorlite.1'))],
]);
for (const [shell, script] of COMPLETION_SCRIPTS) {
  const path = must(COMPLETION_PATHS[shell], () => `The completion for ${shell} has no path`);
  companions.set(path, script);
}
fs.rmSync(OUT, { recursive: true, force: true });
fs.mkdirSync(OUT, { recursive: true });
for (const processor of wanted) {
  const node = nodePackage(processor, work.path);
  const folder = join(work.path, processor);
  writeExecutable(join(folder, 'quorlite'), { node: join(node, 'bin/node'), payload });
  writeFiles(folder, companions);
  writeGuides(join(folder, GUIDES));
  writeArchive(folder, processor);
  writeDeb(folder, { processor, out: OUT, isFast: values.fast === true });
}
const sums = fs.readdirSync(OUT).map((name) => {
  const content = fs.readFileSync(join(OUT, name));
  console.log(`${name}: ${Math.round(content.length / 2 ** 20)} MiB`);
  return `${createHash('sha256').update(content).digest('hex')}  ${name}\n`;
});
fs.writeFileSync(join(OUT, 'SHA256SUMS'), sums.join(''));

/** The modes do not depend on the umask of the checkout. */
function writeGuides(folder: string): void {
  for (const file of guideFiles()) {
    const source = join(ROOT, file);
    const mode = (fs.statSync(source).mode & fs.constants.S_IXUSR) === 0 ? 0o644 : 0o755;
    fs.mkdirSync(dirname(join(folder, file)), { recursive: true });
    fs.writeFileSync(join(folder, file), fs.readFileSync(source), { mode });
  }
}

function writeArchive(folder: string, processor: string): void {
  const file = join(OUT, `quorlite-linux-${processor}.tar.gz`);
  const how = ['--owner=0', '--group=0', '-I', values.fast ? 'gzip -1' : 'gzip'];
  runTool('tar', ...how, '-cf', file, '-C', folder, ...fs.readdirSync(folder));
}

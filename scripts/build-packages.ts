// npm run build:packages [-- [--fast] [x64] [arm64]]: writes a .deb and an archive for each
// processor, and SHA256SUMS, to build/packages. It packs `dist` as it is, and needs dpkg-deb and
// GNU tar. With --fast, it hardly compresses.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';

import { VERSION } from '../src/base/pure/version.ts';
import { guideFiles } from './guide-files.ts';
import { runTool, writeExecutable, writePayload } from './release/executable.ts';
import { nodePackage, PROCESSORS, processorsOf } from './release/processors.ts';
import { ROOT } from './root.ts';

const OUT = join(ROOT, 'build/packages');

/** The archive's folder with the manual and its files. */
const GUIDES = 'quorlite-doc';

/** It restarts nothing, because the machines of a cluster may all be upgraded at once. */
const POSTINST = `#!/bin/sh
set -e
[ "$1" = configure ] || exit 0
[ ! -e /usr/local/bin/quorlite ] ||
  echo 'Warning: /usr/local/bin/quorlite hides this version. Link it to /usr/bin/quorlite.' >&2
[ ! -e /etc/quorlite/machine ] ||
  echo 'A running node keeps its version. On one machine at a time, run: systemctl restart quorlite'
`;

const { values, positionals } = parseArgs({
  options: { fast: { type: 'boolean' } },
  allowPositionals: true,
});
const wanted = processorsOf(positionals);

process.umask(0o022);
using work = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-packages-'));
const payload = await writePayload(work.path);
fs.rmSync(OUT, { recursive: true, force: true });
fs.mkdirSync(OUT, { recursive: true });
for (const processor of wanted) {
  const node = nodePackage(processor, work.path);
  const folder = join(work.path, processor);
  writeExecutable(join(folder, 'quorlite'), { node: join(node, 'bin/node'), payload });
  fs.writeFileSync(join(folder, 'LICENSE'), fs.readFileSync(join(ROOT, 'LICENSE')));
  fs.writeFileSync(join(folder, 'LICENSE.node'), fs.readFileSync(join(node, 'LICENSE')));
  writeGuides(join(folder, GUIDES));
  writeArchive(folder, processor);
  writeDeb(folder, processor);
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

/** Moves the files of the archive to their places in a system. */
function writeDeb(folder: string, processor: string): void {
  const version = VERSION.replace('-', '~');
  const sizeKiB = fs
    .readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .reduce((sum, name) => sum + Math.ceil(fs.statSync(join(folder, name)).size / 1024), 0);
  const control = `Package: quorlite
Version: ${version}
Architecture: ${PROCESSORS[processor]}
Maintainer: The quorlite authors
Installed-Size: ${sizeKiB}
Depends: libc6 (>= 2.28), libgcc-s1, libstdc++6, mount, passwd
Recommends: attr
Section: database
Priority: optional
Description: SQLite that survives the loss of machines
 Keeps SQLite databases and an application's files alive on several machines.
 The package starts no service. See "quorlite help production.md".
`;
  const documents = 'usr/share/doc/quorlite';
  for (const name of ['DEBIAN', 'usr/bin', dirname(documents)])
    fs.mkdirSync(join(folder, name), { recursive: true });
  fs.renameSync(join(folder, GUIDES), join(folder, documents));
  fs.renameSync(join(folder, 'quorlite'), join(folder, 'usr/bin/quorlite'));
  fs.renameSync(join(folder, 'LICENSE'), join(folder, documents, 'copyright'));
  fs.renameSync(join(folder, 'LICENSE.node'), join(folder, documents, 'LICENSE.node'));
  fs.writeFileSync(join(folder, 'DEBIAN/control'), control);
  fs.writeFileSync(join(folder, 'DEBIAN/postinst'), POSTINST, { mode: 0o755 });
  const file = join(OUT, `quorlite_${version}_${PROCESSORS[processor]}.deb`);
  runTool('dpkg-deb', '--root-owner-group', values.fast ? '-Znone' : '-Zxz', '-b', folder, file);
}

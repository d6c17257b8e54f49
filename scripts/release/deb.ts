/** Turns the files of a release's archive into a Debian package. */

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';

import { VERSION } from '../../src/base/pure/version.ts';
import { listFiles } from '../files.ts';
import { NOTICES } from '../notices/notices.ts';
import { runTool, writeFiles } from './executable.ts';
import { PROCESSORS } from './processors.ts';

/** The archive's folder with the manual and its files. */
export const GUIDES = 'quorlite-doc';

/** The man page in the archive. */
export const MAN_PAGE = 'share/man/man1/quorlite.1';

const DOCUMENTS = 'usr/share/doc/quorlite';
const DEBIAN_VERSION = VERSION.replace('-', '~');

/** Debian's formats demand an address. The project has none, and `.invalid` never resolves. */
const MAINTAINER = 'The quorlite authors <no-address@quorlite.invalid>';

/** From the archive to their places in a system, in this order. */
const MOVES = {
  'share/zsh/site-functions': 'share/zsh/vendor-completions',
  share: 'usr/share',
  quorlite: 'usr/bin/quorlite',
  [GUIDES]: DOCUMENTS,
  [NOTICES]: `${DOCUMENTS}/${NOTICES}`,
  LICENSE: `${DOCUMENTS}/copyright`,
};

const CHANGELOG = `quorlite (${DEBIAN_VERSION}) stable; urgency=medium

  * See /${DOCUMENTS}/CHANGELOG.md.

 -- ${MAINTAINER}  ${new Date().toUTCString().replace('GMT', '+0000')}
`;

/** It restarts nothing, because the machines of a cluster may all be upgraded at once. */
const POSTINST = `#!/bin/sh
set -e
[ "$1" = configure ] || exit 0
[ ! -e /usr/local/bin/quorlite ] ||
  echo 'Warning: /usr/local/bin/quorlite hides this version. Link it to /usr/bin/quorlite.' >&2
[ ! -e /etc/quorlite/machine ] ||
  echo 'A running node keeps its version. On one machine at a time, run: systemctl restart quorlite'
`;

interface DebOptions {
  readonly processor: string;
  /** The folder that gets the package. */
  readonly out: string;
  /** Whether to compress quickly instead of well. */
  readonly isFast: boolean;
}

/** Rearranges `folder`, which has the files of the archive, and packs it. */
export function writeDeb(folder: string, { processor, out, isFast }: DebOptions): void {
  arrange(folder);
  let sizeKiB = 0;
  let sums = '';
  for (const file of listFiles(folder)) {
    const content = fs.readFileSync(join(folder, file));
    sizeKiB += Math.ceil(content.length / 1024);
    sums += `${createHash('md5').update(content).digest('hex')}  ${file}\n`;
  }
  fs.mkdirSync(join(folder, 'DEBIAN'));
  fs.writeFileSync(join(folder, 'DEBIAN/control'), controlOf(processor, sizeKiB));
  fs.writeFileSync(join(folder, 'DEBIAN/md5sums'), sums);
  fs.writeFileSync(join(folder, 'DEBIAN/postinst'), POSTINST, { mode: 0o755 });
  const file = join(out, `quorlite_${DEBIAN_VERSION}_${PROCESSORS[processor]}.deb`);
  const compression = isFast ? ['-Zgzip', '-z1'] : ['-Zxz'];
  runTool('dpkg-deb', '--root-owner-group', ...compression, '-b', folder, file);
}

function arrange(folder: string): void {
  const page = fs.readFileSync(join(folder, MAN_PAGE));
  fs.rmSync(join(folder, MAN_PAGE));
  for (const [from, to] of Object.entries(MOVES)) {
    fs.mkdirSync(dirname(join(folder, to)), { recursive: true });
    fs.renameSync(join(folder, from), join(folder, to));
  }
  const others = `\nFor the other software in the executable, see ${NOTICES}.\n`;
  fs.appendFileSync(join(folder, DOCUMENTS, 'copyright'), others);
  const overrides = fs.readFileSync(join(import.meta.dirname, 'lintian-overrides'));
  const added = new Map([
    [`usr/${MAN_PAGE}.gz`, gzipSync(page, { level: 9 })],
    [`${DOCUMENTS}/changelog.gz`, gzipSync(CHANGELOG, { level: 9 })],
    ['usr/share/lintian/overrides/quorlite', overrides],
  ]);
  writeFiles(folder, added);
}

function controlOf(processor: string, sizeKiB: number): string {
  return `Package: quorlite
Version: ${DEBIAN_VERSION}
Architecture: ${PROCESSORS[processor]}
Maintainer: ${MAINTAINER}
Installed-Size: ${sizeKiB}
Depends: libatomic1, libc6 (>= 2.28), libgcc-s1, libstdc++6, mount, passwd
Recommends: attr
Section: database
Priority: optional
Description: SQLite that survives the loss of machines
 Keeps SQLite databases and an application's files alive on several machines.
 The package starts no service. See "quorlite help production.md".
`;
}

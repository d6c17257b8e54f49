/**
 * The pages of the manual that have moved since a release.
 *
 * Messages, alerts and bookmarks still name the old paths. So the site and the packages have a page
 * there that forwards to the new place. Git ignores those pages.
 */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';

import { ROOT } from './root.ts';

/** The old path and the new place, both within `docs/`. */
const MOVES: readonly (readonly [from: string, to: string])[] = [
  ['applications.md', 'production/operations.md'],
  ['clones.md', 'production/clones.md'],
  ['deploy-run.md', 'production/deploy.md'],
  ['deploy.md', 'production/deploy.md'],
  ['key-value.md', 'building-blocks/key-value.md'],
  ['marmot.md', 'sidecar/marmot.md'],
  ['production.md', 'production/production.md'],
  ['production/archive-stores.md', 'production/archive.md#choose-the-storage'],
  ['production/background.md', 'production/monitoring.md#background-work'],
  ['production/history-storage.md', 'develop/history.md#settings-and-cost'],
  ['production/rotation.md', 'production/tls.md#renew-the-certificates'],
  ['protect/volume-access.md', 'reference/file-system.md#owners-acls-and-extended-attributes'],
  ['protect/volume-browse.md', 'protect/volume-restore.md#see-what-has-changed'],
  ['protect/volume-files.md', 'reference/file-system.md#large-files'],
  ['protect/volume-management.md', 'protect/attached-volumes.md'],
  ['protect/volume-mount.md', 'protect/attached-volumes.md#run-a-command-on-a-volume'],
  ['protect/volume-status.md', 'protect/volume-space.md'],
  ['protect/volume-updates.md', 'reference/file-system.md#files-that-are-saved-in-place'],
  ['resqlite.md', 'building-blocks/resqlite.md'],
  ['rotation.md', 'production/tls.md#renew-the-certificates'],
  ['rqlite.md', 'develop/rqlite.md'],
  ['sidecar-all-write.md', 'sidecar/sidecar-all-write.md'],
  ['sidecar.md', 'sidecar/sidecar.md'],
  ['upgrading.md', 'production/upgrading.md'],
];

/** The relative link to the new place, by each old path in the repository. */
export const FORWARDS: ReadonlyMap<string, string> = new Map(
  MOVES.map(([from, to]) => [`docs/${from}`, posix.relative(posix.dirname(from), to)]),
);

/** Writes the forwarding pages below `root`, in the form that `quorlite help` follows. */
export function writeMovedPages(root: string = ROOT): void {
  for (const [path, link] of FORWARDS) {
    const file = join(root, path);
    const text = `This page has moved to [${link.replace(/#.*/, '')}](${link}).\n`;
    // A test may be reading the page.
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}

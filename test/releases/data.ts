// The data that a release has written: VERSION/data/NAME.br has the directories, and NAME.json what
// the tests expect of them.

import * as fs from 'node:fs';

import { checkout } from '../../scripts/release/checkout.ts';
import { pack, unpack } from './pack.ts';
import { keptPath, releaseOf } from './releases.ts';
import { Site } from './site.ts';

/** Leaves data in the directory of a site that runs the release, and returns what tests expect. */
export type Maker = (site: Site) => Promise<unknown>;

/** Runs the makers whose files are missing. Files that exist must never change. */
export async function makeData(version: string, makers: Record<string, Maker>): Promise<void> {
  const release = releaseOf(version);
  const root = await checkout(release.commit);
  for (const [name, make] of Object.entries(makers)) {
    const file = keptPath(release, `data/${name}`);
    if (fs.existsSync(`${file}.br`)) continue;
    await using site = await Site.create(root);
    const expected = await make(site);
    for (const own of ['node_modules', 'package.json'])
      fs.rmSync(site.path(own), { recursive: true });
    fs.writeFileSync(`${file}.json`, `${JSON.stringify(expected, null, 2)}\n`);
    pack(site.directory, `${file}.br`);
  }
}

/** Unpacks kept data into a new site, and returns what its maker has returned. */
export async function restoreData<Expected>(
  version: string,
  name: string,
): Promise<[Site, Expected]> {
  const file = keptPath(releaseOf(version), `data/${name}`);
  const site = await Site.create();
  unpack(`${file}.br`, site.directory);
  return [site, JSON.parse(fs.readFileSync(`${file}.json`, 'utf8')) as Expected];
}

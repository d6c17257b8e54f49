// Run by npm's prepack and postpack hooks. Temporarily replaces the development package.json with
// the reduced one that is published.
//
//   node scripts/manifest.ts publish   writes the package.json to publish
//   node scripts/manifest.ts restore   restores the development package.json
//   node scripts/manifest.ts refuse    fails with the advice to publish a tarball
//
// `refuse` blocks a plain `npm publish` in this folder. That command reads package.json again after
// postpack has restored it, and so would send the development version to the registry.

import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { type Manifest, publishedManifest } from './release/manifest.ts';
import { ROOT } from './root.ts';

const MANIFEST = join(ROOT, 'package.json');

/** Where the checkout's package.json is saved during packing. Git ignores this file. */
const KEPT = join(ROOT, 'package.development.json');

const command = process.argv[2];
if (command === 'publish') publish();
else if (command === 'restore') restore();
else if (command === 'refuse') refuse();
else throw new Error(`Unknown command "${command ?? ''}": use publish, restore or refuse`);

function publish(): void {
  // An interrupted pack may have left the published manifest in place, so restore first.
  if (existsSync(KEPT)) restore();
  const manifest = JSON.parse(readFileSync(MANIFEST, 'utf8')) as Manifest;
  renameSync(MANIFEST, KEPT);
  writeFileSync(MANIFEST, `${JSON.stringify(publishedManifest(manifest), null, 2)}\n`);
}

function restore(): void {
  if (existsSync(KEPT)) renameSync(KEPT, MANIFEST);
}

function refuse(): void {
  console.error('✖ Publish the tarball, not the folder: npm pack && npm publish ./quorlite-*.tgz');
  process.exitCode = 1;
}

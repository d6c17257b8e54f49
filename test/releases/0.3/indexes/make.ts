// Writes `data.br` with the real release: node test/releases/0.3/indexes/make.ts

import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

import { checkout } from '../../../../scripts/release/checkout.ts';
import type * as library from '../../../../src/index.ts';
import { pack } from '../../pack.ts';
import { COMMIT, DATABASES, PACK } from './setup.ts';

const UPLOAD_MS = 5000;

const { open }: typeof library = await import(
  pathToFileURL(join(await checkout(COMMIT), 'dist/index.js')).href
);
using root = mkdtempDisposableSync(join(tmpdir(), 'quorlite-indexes-'));
mkdirSync(join(root.path, 'archive'));
{
  const archive = pathToFileURL(join(root.path, 'archive')).href;
  await using db = await open({ directory: join(root.path, 'data'), archive });
  for (const [name, sql] of Object.entries(DATABASES)) {
    if (name !== 'main') await db.databases.create(name);
    const { index } = await db.database(name).execute(sql);
    await db.database(name).backup(join(root.path, `${name}.db`));
    if (name === 'main')
      writeFileSync(join(root.path, 'made.json'), JSON.stringify({ index, timeMs: Date.now() }));
  }
  await db.execute("INSERT INTO person (name) VALUES ('Weiß')");
  await pause(UPLOAD_MS);
}
pack(root.path, PACK);

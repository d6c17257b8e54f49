// Tier: service

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import Database from '../../src/sdk/better-sqlite3/index.ts';
import { comparePlayers, STATEMENTS } from '../../src/sdk/driver/programs.suite.ts';
import { Machines } from '../cluster/run/machines.ts';
import { KINDS, OWN_STATEMENTS, playerOf } from './better-sqlite3-player.ts';

const FOLDER = join(import.meta.dirname, 'drivers');
assert.ok(
  existsSync(join(FOLDER, 'node_modules')),
  'This test needs: npm ci --ignore-scripts --prefix test/services/drivers',
);
const Original: typeof Database = createRequire(join(FOLDER, 'package.json'))('better-sqlite3');

function compare(logs: boolean, options: Parameters<typeof comparePlayers>[1]): Promise<void> {
  return comparePlayers([() => playerOf(Original, logs), () => playerOf(Database, logs)], options);
}

test('random programs give what they give with better-sqlite3', async () => {
  await compare(false, {
    kinds: KINDS,
    statements: [...STATEMENTS, ...OWN_STATEMENTS],
    runs: 1000,
  });
});

test('random programs log what they log with better-sqlite3', async () => {
  await compare(true, { kinds: KINDS, statements: STATEMENTS, runs: 500 });
});

test('programs that are typed for the originals compile with the built types', () => {
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  assert.ok(existsSync(join(ROOT, 'dist/index.d.ts')), 'This test needs: npm run build');
  const { status, stdout } = spawnSync(process.execPath, [tsc, '-p', FOLDER]);
  assert.equal(status, 0, String(stdout));
});

for (const orm of ['prisma', 'typeorm'])
  test(`the adapter of ${orm} works under quorlite run`, async () => {
    if (orm === 'prisma') generatePrismaClient();
    await using machines = await Machines.make(1);
    const command = [process.execPath, join(FOLDER, `${orm}.mjs`), 'app.db'];
    const { code, stdout, stderr } = await machines.start(0, ['--restarts', '0'], command).ended();
    assert.equal(code, 0, stderr);
    assert.match(stdout, /\[{"type":"(?:text|blob)"}]/);
  });

function generatePrismaClient(): void {
  // Prisma would download an engine that the client does not use, and check for updates.
  const offline = { PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
  const options = { cwd: FOLDER, env: { ...process.env, ...offline } };
  const words = ['node_modules/prisma/build/index.js', 'generate'];
  const { status, stderr } = spawnSync(process.execPath, words, options);
  assert.equal(status, 0, String(stderr));
}

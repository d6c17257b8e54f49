// Tier: long

// Installs the tarball as a user does, and then runs, compiles and bundles programs that use it.

import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { build } from 'rolldown';

import { guideFiles } from '../../scripts/guide-files.ts';
import { NOTICES } from '../../scripts/notices/notices.ts';
import { ROOT } from '../../scripts/root.ts';
import { VERSION } from '../../src/base/pure/version.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { run } from './commands.ts';
import { filesIn, Installed } from './installed.ts';

const installed = await Installed.from('tarball');
after(() => installed[Symbol.asyncDispose]());
const { application, root } = installed;
const modules = join(application, 'node_modules');

const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  exports: object;
};
const ENTRIES = Object.keys(exports)
  .filter((path) => path !== './package.json')
  .map((path) => `quorlite${path.slice(1)}`);

/** Opens a node with both servers, and runs a read that is long enough to need a worker thread. */
const OPENS = `import { open } from 'quorlite';
  const servers = { http: { listen: '127.0.0.1:0' }, grpc: { listen: '127.0.0.1:0' } };
  open({ directory: process.argv[2], ...servers }).then(async (db) => {
    const { n } = await db.get(
      'WITH t(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM t LIMIT 5e5) SELECT count(*) n FROM t');
    await db.close();
    console.log(n);
  }, (error) => console.log(error.code, error.message));`;

const REMEDY = /^configuration .*bundle.*--external:quorlite/;

/** The folders whose types an application must not load. */
const INTERNAL = new RegExp(
  'quorlite/dist/(?:sqlite/(?:wasm|pages|execute)|database/(?:state|requests)|' +
    'replication/replica|cluster/catalog|server|base/system/tracer|programs/sidecar)[/.].*',
  'g',
);

test('An installation has the manual and its files, as the other packages do', () => {
  const files = filesIn(join(modules, 'quorlite'));
  const guides = files.filter((file) => !/^(?:bin\/|dist\/|package\.json$)/.test(file));
  assert.deepEqual(guides.toSorted(), [...guideFiles(), NOTICES].toSorted());
});

test('An installation has the man page, and the notices of the bundled code', () => {
  const read = (file: string): string => readFileSync(join(modules, 'quorlite', file), 'utf8');
  const { man } = JSON.parse(read('package.json')) as { man: string };
  assert.match(read(man), /^\.TH QUORLITE 1 [^]*^\.SH SEE ALSO/m);
  assert.match(read(NOTICES), /^preact .*\(MIT\)$[^]*Permission is hereby granted/m);
});

test('The installed command and library run', async () => {
  const version = await run(application, process.execPath, [
    'node_modules/.bin/quorlite',
    '--version',
  ]);
  assert.ok(version.includes(VERSION), version);
  writeFileSync(join(application, 'opens.js'), OPENS);
  assert.equal(await run(application, process.execPath, ['opens.js', 'data']), '500000\n');
});

test("The installed status loads neither Node's fetch nor the library's API", async () => {
  const spy = `const urls = [];
    require('node:module').registerHooks({ load: (url, _, next) => (urls.push(url), next(url)) });
    process.on('exit', () => {
      require('node:fs').writeFileSync('loaded', [...urls, ...process.moduleLoadList].join(' '));
    });`;
  writeFileSync(join(application, 'spy.cjs'), spy);
  const args = ['--require=./spy.cjs', 'node_modules/.bin/quorlite', 'status', '--key=missing'];
  await assert.rejects(run(application, process.execPath, args), /--key without --cert/);
  const loaded = readFileSync(join(application, 'loaded'), 'utf8');
  assert.match(loaded, /chunks\/status/);
  assert.deepEqual(loaded.match(/undici|chunks\/(?:quorlite|transports)\.js/g), null);
});

test('The installed command prints the pages that its messages name', async () => {
  for (const page of ['volumes.md', 'clones.md', 'deploy-run.md', 'runbook/QuorliteDiskFull.md']) {
    const args = ['node_modules/.bin/quorlite', 'help', page];
    assert.match(await run(application, process.execPath, args), /^# /);
  }
});

test('Both drivers work under the installed command, and as imports', async () => {
  const counts = (better: string, node: string): string => `import Database from '${better}';
    import { DatabaseSync } from '${node}';
    new Database('app.db').exec('CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES (uuid7())');
    console.log('rows', new DatabaseSync('app.db').prepare('SELECT count(*) n FROM t').get().n);`;
  writeFileSync(join(application, 'unchanged.js'), counts('better-sqlite3', 'node:sqlite'));
  const own = counts('quorlite/better-sqlite3', 'quorlite/node-sqlite');
  writeFileSync(join(application, 'imports.js'), own);
  const variables = ['QUORLITE_DATA=run', 'QUORLITE_PEER=127.0.0.1:0', process.execPath];
  const command = ['node_modules/.bin/quorlite', 'run', '--http', '127.0.0.1:0', '--'];
  const unchanged = [...command, process.execPath, 'unchanged.js'];
  assert.match(await run(application, 'env', [...variables, ...unchanged]), /rows 1/);
  assert.match(await run(application, 'env', [...variables, 'imports.js']), /rows 2/);
});

for (const lib of ['es2024', 'es2024,dom']) {
  test(`The types compile with the libraries ${lib}, and load no internal layer`, async () => {
    const program = ENTRIES.map((name, at) => `export * as entry${at} from '${name}';`);
    writeFileSync(join(application, 'types.ts'), program.join('\n'));
    const flags = `--strict --noEmit --listFiles --module nodenext --lib ${lib} --types node`;
    const loaded = await run(application, process.execPath, [
      join(ROOT, 'node_modules/typescript/bin/tsc'),
      ...flags.split(' '),
      '--typeRoots',
      join(ROOT, 'node_modules/@types'),
      'types.ts',
    ]);
    assert.match(loaded, /quorlite\/dist\/node\/open\.d\.ts/);
    assert.deepEqual(loaded.match(INTERNAL), null);
    assert.doesNotMatch(loaded, /application\/node_modules\/(?!quorlite\/)|@types\/ws/);
  });
}

for (const format of ['esm', 'cjs'] as const) {
  for (const [place, folder] of Object.entries({ beside: application, without: root })) {
    const bundled = `in a bundle (${format}) ${place} node_modules`;

    test(`open() fails with the remedy ${bundled}, and creates nothing`, async () => {
      const file = await bundle(OPENS, { format, folder });
      assert.match(await run(folder, process.execPath, [file, 'unused']), REMEDY);
      assert.equal(existsSync(join(folder, 'unused')), false);
    });

    test(`A transport works or fails with the remedy ${bundled}`, async () => {
      const program = `import { loadTransport } from 'quorlite/transport';
        loadTransport(process.argv[2])
          .then(() => console.log('loaded'), (error) => console.log(error.code, error.message));`;
      const file = await bundle(program, { format, folder });
      assert.match(await run(folder, process.execPath, [file, 'grpc']), REMEDY);
      const websocket = await run(folder, process.execPath, [file, 'websocket']);
      assert.match(websocket, format === 'esm' ? REMEDY : /^loaded/);
    });

    test(`connect() works ${bundled}`, async () => {
      await using cluster = await LibraryCluster.start(1);
      const program = `import { connect } from 'quorlite/client';
        const db = connect({ nodes: [process.argv[2]] });
        db.get('SELECT 42 AS n').then(({ n }) => console.log(n)).finally(() => db.close());`;
      const file = await bundle(program, { format, folder });
      assert.equal(
        await run(folder, process.execPath, [file, `http://${cluster.urls[0]}`]),
        '42\n',
      );
    });
  }
}

/**
 * Bundles `program` and all its packages into one file in `folder`. With the platform `neutral`,
 * rolldown behaves like esbuild: ESM output has no `require`, and CommonJS has no `import.meta`.
 */
async function bundle(
  program: string,
  { format, folder }: { readonly format: 'esm' | 'cjs'; readonly folder: string },
): Promise<string> {
  const input = join(application, 'bundled.js');
  const file = join(folder, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs');
  writeFileSync(input, program);
  await build({
    input,
    platform: 'neutral',
    external: [/^node:/, ...builtinModules],
    resolve: { mainFields: ['main'], conditionNames: ['node', 'import', 'require'] },
    logLevel: 'silent',
    output: { file, format, codeSplitting: false },
  });
  return file;
}

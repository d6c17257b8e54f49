// Tier: long

// Follows the main pages on volumes with one node. The test supplies what the reader would have:
// an application, an archive, and a mistake to undo.

import assert from 'node:assert/strict';

import { processTests } from '../volume/volume-test.ts';
import { type Block, readPages } from './pages.ts';
import { runPage, VOLUME_PAGES } from './run.ts';

const APPLICATION = `
  export QUORLITE_ID=n1 QUORLITE_DATA=~/quorlite-data QUORLITE_ARCHIVE=file://$HOME/archive
  mkdir -p archive srv data/uploads
  head -c 48000 /dev/urandom | tee original.png > data/uploads/logo.png
  sqlite3 data/app.db 'CREATE TABLE note (text); INSERT INTO note VALUES (1)'
  echo '#!/usr/bin/env node
    const server = require("node:http").createServer((_, response) => response.end());
    server.listen(3000, "127.0.0.1");' > server
  chmod +x server
  poll() { end=$((SECONDS + 60)); until "$@"; do test $SECONDS -lt $end; sleep 0.2; done; }
  serves() { poll curl 127.0.0.1:8080; }
  choose_archived_moment() {
    before=$(date -u +%FT%T.%3NZ)
    quorlite volume export data $(mktemp -d -p .) --from $QUORLITE_ARCHIVE --at $before
  }
  notes() { sqlite3 $1/app.db 'SELECT count(*) FROM note'; }`;

const MISTAKE = `
  node=$!
  serves
  poll choose_archived_moment
  sqlite3 data/app.db 'DELETE FROM note'
  rm data/uploads/logo.png
  echo hello > data/notes.txt`;

/** What the test does or checks after the block that has this text. */
const AFTER: Readonly<Record<string, string>> = {
  'quorlite run': MISTAKE,
  'volume cat': 'cmp original.png logo.png',
  '--path uploads': 'cmp original.png before/uploads/logo.png',
  'earlier.db': 'test $(notes data) = 1; sqlite3 data/app.db "DELETE FROM note"',
  'restore --at': 'serves; cmp original.png data/uploads/logo.png; test $(notes data) = 1',
  'restore --undo': 'serves; test -e data/notes.txt; test $(notes data) = 0',
  '--from s3:': 'test $(notes srv/old-shop) = 1',
  '/srv/monday': 'cmp data/notes.txt srv/monday/notes.txt',
  'volume fork': 'test $(quorlite volume cat shop-test greeting) = hello',
  'volume drop': 'quorlite volume unmount srv/shop; kill $node; wait',
};

const test = processTests(import.meta.filename, 'sqlite3 -version');

test('the commands of the main pages on volumes do what the pages say', async () => {
  const pages = readPages();
  const shown = VOLUME_PAGES.flatMap(
    (path) => pages.find((page) => page.path === path)?.blocks ?? assert.fail(path),
  );
  for (const [text, code] of Object.entries(AFTER)) {
    const at = shown.findIndex((block) => block.kind === 'sh' && block.code.includes(text));
    assert.notEqual(at, -1, `No block has "${text}"`);
    const end = shown[at + 1]?.kind === 'output' ? at + 2 : at + 1;
    shown.splice(end, 0, script(`the step after "${text}"`, code));
  }
  const blocks = [script('the set-up', APPLICATION), ...shown.map(adapt)];
  await runPage({ path: 'the pages on volumes', prose: '', blocks });
});

function script(place: string, code: string): Block {
  return { place, language: 'sh', kind: 'sh', attribute: '', code: `${code}\n` };
}

/** Puts the test's times, folders and addresses in place of the reader's. */
function adapt(block: Block): Block {
  const code = block.code
    .replace(/'\w+ ago'/, '$before')
    .replace('s3://backups/shop', '$QUORLITE_ARCHIVE')
    .replaceAll('/srv/', '$HOME/srv/')
    .replace('0.0.0.0', '127.0.0.1')
    .replace('-- ./server', '-- ./server &');
  return { ...block, code };
}

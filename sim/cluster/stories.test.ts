// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from './search/simulate.ts';

/** Runs the first seed of each story, and returns their counts. A violation would come before. */
async function countsOf(stories: string): Promise<string> {
  const output = await simulate(['--story', stories, '--from', '1', '--seeds', '1']);
  assert.match(output, /^\d+ seeds from/);
  return output;
}

test('no scripted fault breaks a promise', async () => {
  assert.match(await countsOf('script/'), /crash in restore staging +[1-9]/);
});

test('a sidecar keeps or saves each transaction when one of its steps is late', async () => {
  await countsOf('sidecar/');
});

test('the last copy of a past outlasts each fault, or its loss is reported', async () => {
  await countsOf('past/');
});

test('clients, operators and clusters keep their promises under random faults', async () => {
  const counts = await countsOf('mixed,eras,teams,lifecycle');
  assert.match(counts, /app move done.*histories of names judged/s);
});

test('a volume keeps its promises under random faults, also behind the proxy', async () => {
  assert.match(await countsOf('volume,volume/hold,volume/gate'), /fault .*volume compared/s);
});

test('threads that commit together keep the promises of a volume', async () => {
  assert.match(await countsOf('volume/writers'), /volume writers/);
});

test('a volume is restored under random faults', async () => {
  assert.match(await countsOf('volume/restores'), /fault .*volume compared/s);
});

test('a volume has one past, across gaps and with the databases that a restore keeps', async () => {
  assert.match(
    await countsOf('volume/gaps,volume/kept,volume/browse'),
    /export refused.*volume undo done/s,
  );
});

test('a restore leaves no database that the application has made meanwhile', async () => {
  assert.match(await countsOf('volume/late-creation,volume/late-revival'), /volume restore done/);
});

test('a database without a file is set aside', async () => {
  assert.match(await countsOf('volume/orphan'), /volume restore done/);
});

test('the past of a volume can be reached after a wrong clock', async () => {
  assert.match(
    await countsOf('volume/cold-start,volume/repeated-time,volume/slow-clock'),
    /volume time refused/,
  );
});

test('an attached volume has one holder, and leaves its neighbors alone', async () => {
  assert.match(await countsOf('attach/'), /attach: ENOSPC.*attach: locked.*attach: undrop done/s);
});

test('pods leave a machine that fails or stops, and no other', async () => {
  assert.match(await countsOf('failover/'), /failover: grace 0.*failover: grace 1/s);
});

test('each node has the blobs that it needs, and deletes the others', async () => {
  assert.match(await countsOf('blobs/'), /blobs: damage.*blobs: freed.*volume undo done/s);
});

test('the archive, backups and forks have the large files of a volume', async () => {
  assert.match(await countsOf('volume/whole'), /clusters restored/);
});

test('the writer repairs damaged objects, and a restore or recovery gives all others', async () => {
  assert.match(await countsOf('objects/'), /archive objects repaired/);
});

test('a node repairs its files by itself, and reports what it cannot', async () => {
  const counts = await countsOf('scrub,scrub/alone,scrub/lost,scrub/removal,scrub/leave');
  assert.match(counts, /scrub: everything read.*scrub: loss ended/s);
});

test('clones stay out of production, and moved nodes stay in it', async () => {
  await countsOf('clones/');
});

test('a node with a sick disk hands over, unless all disks are slow', async () => {
  const counts = await countsOf('disks/hang-leader,disks/crawl-application,disks/crawl-all');
  assert.match(counts, /crawl of all.*crawl of application.*hang of leader/s);
});

test('databases keep their copies on drained, full and unreliable nodes', async () => {
  await countsOf('crowded/');
});

test('background work catches up after a restart, and no lost team holds up another', async () => {
  const counts = await countsOf('background/sinks,background/kill');
  assert.match(counts, /progress checked after a restart.*checked while a team is down/s);
});

test('copies and readers on a tight disk destroy no history', async () => {
  assert.match(await countsOf('rescue/'), /copies refused.*past kept.*undos gone/s);
});

test('volumes are made, forked, dropped and brought back whole', async () => {
  const counts = await countsOf(
    'manage,manage/races,manage/guards,manage/copied-files,manage/witness',
  );
  assert.match(counts, /fault .*guards met.*restores side by side/s);
});

test('a recovery takes the newest whole state of each database and volume', async () => {
  assert.match(await countsOf('recovery/'), /recoveries/);
});

test('a standby that is far behind serves everything after the loss of a minority', async () => {
  const names = ['slow', 'asleep', 'restarts', 'in-turn', 'handover', 'restore', 'five'];
  const counts = await countsOf(names.map((name) => `survival/${name}`).join());
  assert.match(counts, /fork done.*load done.*restore done.*volumes compared +7/s);
});

test('a witness without room slows the writer, or the status says what is at risk', async () => {
  const names = ['small-slow', 'small-stopped', 'small-fork', 'warned-files'];
  const counts = await countsOf(names.map((name) => `survival/${name}`).join());
  assert.match(counts, /databases excused.*databases read.*alarms raised +2.*shrunk +2/s);
});

test('a witness repairs its blobs, and reports damage to its entries and bases', async () => {
  const names = ['blobs', 'entries', 'base'].map((name) => `survival/decayed-${name}`);
  assert.match(await countsOf(names.join()), /alarms raised +2/);
});

test('the report on redundancy is right, and a removal waits for the copies', async () => {
  assert.match(await countsOf('redundancy/'), /redundancy: reports/);
});

test('claims keep their files through deletions, faults and the loss of Kubernetes', async () => {
  assert.match(await countsOf('claims,claims/'), /Kubernetes replaced.*deletions undone/s);
});

test('the archive serves a survivor that missed its start, or has damaged pages', async () => {
  assert.match(await countsOf('survivor/,scrub/resume'), /recoveries/);
});

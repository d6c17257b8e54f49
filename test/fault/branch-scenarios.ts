/**
 * Mishaps that give one archive several pasts. No restore may mix them or choose one silently, and
 * no write may expire before the operator has dismissed it. Release 0.8 fails each scenario.
 */

import assert from 'node:assert/strict';

import {
  type BranchSite,
  KEY,
  ORDERS_BYTES,
  type Problem,
  type Stages,
  timeBetweenWrites,
} from './branch-site.ts';

/** A test that begins with `BranchSite.reset`, so that all can share one site. */
export interface BranchScenario {
  readonly name: string;
  readonly play: (site: BranchSite, stages: Stages) => Promise<void>;
}

/** A branch in `archive list --json`. */
interface ListedBranch {
  readonly id: string;
  readonly url: string;
  readonly isOpen: boolean;
  readonly only: readonly { readonly name: string }[];
}

const NEW_KEY = 'n'.repeat(32);

/** With this retention, the writer checks the archive twice a second. */
const SHORT_RETENTION = '--archive-retention=4s';

/** The exit code of a node whose cluster was replaced. */
const NO_MEMBER = 78;

/** The scenarios that need no `leaveRoom`. */
export const BRANCH_SCENARIOS: readonly BranchScenario[] = [
  { name: 'a set-back is reported although its database was erased', play: eraseTheProof },
  { name: 'a time before a recovery gives what was served, or a gap', play: recoverAfterOutage },
  { name: 'a time before --prefer node does not give the rejected past', play: preferTheNode },
  { name: 'writes that --restore-at gives up stay until their dismissal', play: goBackTwice },
  { name: 'the end of a copying hides no past of a restored cluster', play: finishTheCopying },
  { name: 'an off-site copy restores after a drill has written to it', play: drillOffSite },
  { name: 'production keeps its URL after a drill with the real archive', play: drillForReal },
  { name: 'a second survivor takes what the first one has archived', play: recoverTwice },
  { name: 'a restored cluster uploads at once', play: uploadAtOnce },
];

/** The scenario that needs `leaveRoom`. */
export const FULL_STORAGE_SCENARIO: BranchScenario = {
  name: 'a base that found no room is replaced by the state at the fork',
  play: fillTheStorage,
};

async function eraseTheProof(site: BranchSite, { first, second }: Stages): Promise<void> {
  await site.reset(second);
  await site.setDiskBack(first);
  {
    using _outage = site.storage.interrupt();
    await site.serve();
    await site.ask('database', 'fork', 'shop', 'copy');
    await site.ask('database', 'drop', 'shop', '--yes');
    await site.ask('database', 'erase', 'shop', '--yes');
    await site.ask('database', 'rename', 'copy', 'shop');
  }
  const [loss] = await untilLosses(site, [/^The branch root .* writes to shop until /]);
  const [, save] =
    /with: (quorlite .*)\. Then dismiss/.exec(loss.advice) ?? assert.fail(loss.advice);
  assert.equal(await site.restoredBy(save.replace('NAME', 'shop')), '1,2,3');
  const status = await site.attempt(['status', `--url=${site.url}`]);
  assert.match(status.stdout, /root of the archive has writes to shop .* A dismissal gives that/);
  await site.eventually(() => site.insert('shop', 11));
  const [root, own] = await branchesOf(site);
  await site.untilRestored('shop', '1,11', `--from=${own.url}`);
  const found: string[] = [];
  for (const { command } of await offersFor(site, 'shop'))
    found.push(await site.restoredBy(command));
  assert.deepEqual(found, ['1,2,3', '1,11']);
  const [early] = await offersFor(site, 'shop', `--at=${first.time}`);
  assert.equal(await site.restoredBy(early.command), '1');
  await checkListOfTwoPasts(site, own.id);

  await site.serve(`--archive-key=${NEW_KEY},${KEY}`, SHORT_RETENTION);
  const newKey = `--archive-key=${NEW_KEY}`;
  for (const [{ url }, rows] of [
    [root, '1,2,3'],
    [own, '1,11'],
  ] as const) {
    await site.untilRestored('shop', rows, `--from=${url}`, newKey);
    await site.untilUploaded(async () =>
      assert.match(await site.restored('shop', `--from=${url}`), /the key is wrong/),
    );
  }

  // The writer's own first object has expired, so the retention has passed for the other past too.
  await untilDeleted(
    site,
    (name) => name.startsWith(`branch/${own.id}/log/`) && /\/0*1$/.test(name),
  );
  assert.equal(await site.restored('shop', `--from=${root.url}`, newKey), '1,2,3');
  await site.ask('dismiss', 'archive-branch');
  await site.untilRestored('shop', '1,11', newKey);
  await untilDeleted(site, isDataOfRoot);
  assert.equal(await site.restored('shop', newKey), '1,11');
  const { stdout } = await site.call(['archive', 'verify', site.storage.url, newKey]);
  assert.doesNotMatch(stdout, /branch/i);
  assert.deepEqual(await site.problems(), []);
}

async function checkListOfTwoPasts(site: BranchSite, id: string): Promise<void> {
  const { stdout } = await site.call(['archive', 'list', site.storage.url]);
  const [ofRoot = '', ofOwn = ''] = stdout.split('\n\n');
  assert.match(ofRoot, /^Branch root: open\.\nOnly it has writes to shop until 20\S+\nmain\n/);
  assert.ok(ofOwn.startsWith(`Branch ${id}: open.\nIt follows root since 20`), stdout);
  assert.match(ofOwn, /^Only it has writes to shop until /m);
  assert.match(stdout, /^A restore must choose a branch.*\n.*branch=root'\n.*branch=\w{12}'\n$/m);
  const only = [{ kind: 'database', name: 'shop' }];
  assert.partialDeepStrictEqual(await branchesOf(site), [
    { id: 'root', isOpen: true, parent: null, reason: null, closedAt: null, only },
    { id, isOpen: true, parent: 'root', reason: 'divergence', closedAt: null, only },
  ]);
}

async function recoverAfterOutage(site: BranchSite, { first }: Stages): Promise<void> {
  await site.reset(first);
  await site.setDiskBack(first);
  const time = await writeDuringOutage(site, [2, 3], 4);
  await recover(site);
  await site.insert('main', 5);
  await site.untilRestored('main', '1,2,3,4,5');
  await checkServedOrGap(site, time, '1,2,3');
  assert.equal(await site.restored('shop', `--at=${time}`), '1');
  assert.equal(await site.restored('main', `--at=${first.time}`), '1');
  assert.deepEqual(await lossesOf(site), []);
}

async function preferTheNode(site: BranchSite, { first, third }: Stages): Promise<void> {
  await site.reset(third);
  await site.setDiskBack(first);
  const time = await writeDuringOutage(site, [11], 12);
  await recover(site, '--prefer=node');
  await site.insert('main', 13);
  await site.untilRestored('main', '1,11,12,13');
  await checkServedOrGap(site, time, '1,11');
  assert.equal(await site.restored('main', `--at=${first.time}`), '1');
  const [root] = await branchesOf(site);
  assert.equal(await site.restored('main', `--from=${root.url}`), '1,2');
  await site.untilRestored('main-other-past', '1,2');
}

/** The row 2 of `main` and `orders` is a mistake. */
async function fillTheStorage(site: BranchSite, { second, third }: Stages): Promise<void> {
  await site.reset(third);
  {
    using _full = site.storage.leaveRoom(ORDERS_BYTES / 2);
    await site.serveRestored(`--restore-at=${second.time}`);
    await site.insert('main', 11);
    await site.untilRestored('main', '1,11');
    await site.loseDisk();
  }
  assert.equal(await site.restored('orders'), '1');
  await site.serveRestored();
  assert.deepEqual([await site.served('main'), await site.served('orders')], ['1,11', '1']);
  await site.eventually(async () =>
    assert.match(JSON.stringify(await site.problems()), /lacks the last content of orders/),
  );
}

async function goBackTwice(site: BranchSite, { second, third }: Stages): Promise<void> {
  await site.reset(third);
  const restoreAt = `--restore-at=${second.time}`;
  await site.serveRestored(restoreAt);
  await site.insert('main', 11);
  await site.untilRestored('main', '1,11');
  await site.serveRestored(restoreAt, SHORT_RETENTION);
  assert.equal(await site.served('main'), '1');
  const [mistake, newer] = await untilLosses(site, [
    /^The branch root .* writes to orders, main until /,
    /^The branch \w{12} .* writes to main\b/,
  ]);
  const [root, middle] = await branchesOf(site);
  assert.equal(await site.restored('main', `--from=${root.url}`), '1,2');

  // The deletion of one branch shows that the retention has passed for the other too.
  await site.ask('dismiss', String(mistake.id));
  await untilDeleted(site, isDataOfRoot);
  assert.equal(await site.restored('main', `--from=${middle.url}`), '1,11');
  assert.deepEqual(await lossesOf(site), [newer]);
  const { stdout } = await site.call(['archive', 'list', site.storage.url]);
  assert.match(stdout, /^Branch \w{12}: closed at \S+, and kept until its loss is dismissed\.$/m);

  await site.ask('dismiss', String(newer.id));
  await untilDeleted(site, (name) => name.includes(middle.id));
  assert.match(await site.restored('main', `--from=${middle.url}`), /it has no branch \w{12}/);
  assert.equal(await site.restored('main'), '1');
  assert.deepEqual(await site.problems(), []);
}

async function finishTheCopying(site: BranchSite, { first, third }: Stages): Promise<void> {
  await site.reset(first);
  // With this retention, the writer checks the archive every five seconds.
  await site.serveRestored('--archive-retention=40s');
  await site.insert('main', 11);
  await site.untilRestored('main', '1,11');
  await site.copyObjects(third);
  assert.deepEqual(await offeredPastsOfMain(site), ['1,2', '1,11']);
  await untilLosses(site, [/^The branch root .* A restore must choose/]);
  // The dismissal may come before the writer's next turn.
  await site.ask('dismiss', 'archive-branch');
  await site.insert('main', 12);
  await site.untilRestored('main', '1,11,12');
}

async function drillOffSite(site: BranchSite, { second, third }: Stages): Promise<void> {
  await site.reset(second);
  await site.serveRestored();
  // The drill writes more objects than production does.
  for (const rows of ['1,11', '1,11,12', '1,11,12,13']) {
    await site.insert('main', Number(rows.slice(-2)));
    await site.untilRestored('main', rows);
  }
  await site.loseDisk();
  await site.copyObjects(third);
  assert.deepEqual(await offeredPastsOfMain(site), ['1,2', '1,11,12,13']);

  const refused = await (await site.startNode(`--restore-from=${site.storage.url}`)).ended();
  const [, url] = /--restore-from '(\S+branch=root)'/.exec(refused.stderr) ?? [];
  assert.ok(refused.code !== 0 && url !== undefined, refused.stderr);
  await site.serve(`--restore-from=${url}`);
  assert.equal(await site.served('main'), '1,2');
  await untilLosses(site, [/^The branch \w{12} .* writes to main\b/]);
}

async function drillForReal(site: BranchSite, { third }: Stages): Promise<void> {
  await site.reset(third);
  await site.serveRestored();
  await site.insert('main', 11);
  await site.untilRestored('main', '1,2,11');
  await site.setDiskBack(third);
  const stopped = await (await site.startNode()).ended();
  assert.equal(stopped.code, NO_MEMBER, stopped.stderr);
  await recover(site, '--accept-loss');
  await site.insert('main', 3);
  await site.untilRestored('main', '1,2,3');
  await untilLosses(site, [/^The branch \w{12} .* writes to main\b/]);
  const [, drill] = await branchesOf(site);
  assert.equal(await site.restored('main', `--from=${drill.url}`), '1,2,11');
  assert.match(stopped.stderr, /its cluster was replaced.* only a trial.* recover --accept-loss/);
}

async function recoverTwice(site: BranchSite, { third }: Stages): Promise<void> {
  await site.reset(third);
  await site.setDiskBack(third);
  await recover(site);
  await site.insert('main', 3);
  await site.untilRestored('main', '1,2,3');
  await site.setDiskBack(third);
  const refused = await site.recover();
  assert.notEqual(refused.code, 0);
  assert.match(refused.stderr, /was replaced by cluster .* add --prefer archive to take/);
  await recover(site, '--prefer=archive');
  assert.deepEqual([await site.served('main'), await site.served('shop')], ['1,2,3', '1,2,3']);
  await site.insert('main', 4);
  await site.untilRestored('main', '1,2,3,4');
  assert.deepEqual(await lossesOf(site), []);
}

async function uploadAtOnce(site: BranchSite, { first, third }: Stages): Promise<void> {
  await site.reset(third);
  await site.serveRestored();
  await site.insert('main', 3);
  // A healthy archive is less than ten seconds behind.
  await site.untilUploaded(async () => assert.equal(await site.restored('main'), '1,2,3'), 10_000);
  assert.deepEqual(await site.problems(), []);
  await site.loseDisk();
  assert.equal(await site.restored('main', `--at=${first.time}`), '1');
  const branches = await branchesOf(site);
  assert.partialDeepStrictEqual(branches, [
    { id: 'root', isOpen: false },
    { isOpen: true, parent: 'root', reason: 'restore' },
  ]);
  assert.deepEqual(branches[0].only, []);
}

/** Adds rows to `main` that no upload takes. Returns a time before the `last` of them. */
async function writeDuringOutage(site: BranchSite, rows: number[], last: number): Promise<string> {
  using _outage = site.storage.interrupt();
  await site.serve();
  await site.insert('main', ...rows);
  const time = await timeBetweenWrites();
  await site.insert('main', last);
  await site.killNode();
  return time;
}

async function checkServedOrGap(site: BranchSite, time: string, served: string): Promise<void> {
  const found = await site.restored('main', `--at=${time}`);
  if (found !== served)
    assert.match(found, /: the archive has it from .* Other branches .*: quorlite archive list /);
}

async function recover(site: BranchSite, ...flags: string[]): Promise<void> {
  const { code, stdout, stderr } = await site.recover(...flags);
  assert.equal(code, 0, stdout + stderr);
  await site.serve();
}

/** Asserts that a restore refuses to choose, and returns the commands that it prints. */
async function offersFor(
  site: BranchSite,
  name: string,
  ...flags: string[]
): Promise<{ command: string; url: string }[]> {
  const refusal = await site.restored(name, ...flags);
  assert.match(refusal, /it has \d branches, which are different pasts/);
  const matches = refusal.matchAll(/quorlite restore .*? --from '(\S+)'/g);
  return Array.from(matches, ([command, url]) => ({ command, url }));
}

async function offeredPastsOfMain(site: BranchSite): Promise<string[]> {
  const pasts: string[] = [];
  for (const { url } of await offersFor(site, 'main'))
    pasts.push(await site.restored('main', `--from=${url}`));
  return pasts;
}

async function branchesOf(site: BranchSite): Promise<ListedBranch[]> {
  const { stdout } = await site.call(['archive', 'list', site.storage.url, '--json']);
  return (JSON.parse(stdout) as { branches: ListedBranch[] }).branches;
}

async function lossesOf(site: BranchSite): Promise<Problem[]> {
  return (await site.problems()).filter(({ kind }) => kind === 'archive-branch');
}

/** Waits until the cluster has stored one loss of a branch for each message, and no other. */
function untilLosses(site: BranchSite, messages: readonly RegExp[]): Promise<Problem[]> {
  return site.eventually(async () => {
    const problems = await site.problems();
    const stored = problems.filter(({ kind, id }) => kind === 'archive-branch' && id !== undefined);
    const shown = `The problems are ${JSON.stringify(problems)}`;
    assert.equal(stored.length, messages.length, shown);
    return messages.map(
      (expected) => stored.find(({ message }) => expected.test(message)) ?? assert.fail(shown),
    );
  });
}

async function untilDeleted(site: BranchSite, isMeant: (name: string) => boolean): Promise<void> {
  await site.eventually(async () =>
    assert.deepEqual((await site.storage.names()).filter(isMeant), []),
  );
}

/** The keys of the root stay. */
function isDataOfRoot(name: string): boolean {
  return /^(?:base|index|log)\//.test(name);
}

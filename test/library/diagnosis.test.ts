// Tier: long

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

import { Authority, CertificateFolder } from '../../src/base/net/certificates.suite.ts';
import { recordingLogger } from '../../src/base/pure/logger.suite.ts';
import { problemsOf, withProblems } from '../../src/base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../src/base/system/system.ts';
import { statusLines } from '../../src/cli/cluster/status.ts';
import { summaryOf } from '../../src/cli/cluster/summary.ts';
import { survey } from '../../src/cli/cluster/survey.ts';
import { checkCluster } from '../../src/cli/doctor/cluster.ts';
import { until } from '../cluster/nodes.ts';
import { MAIN, Program, runProgram } from '../cluster/program.ts';
import { LibraryCluster } from './nodes.ts';

const NOBODY = { token: null, user: null, ca: null, cert: null, key: null, insecure: false };
const ANY_PORTS = ['--http', '127.0.0.1:0', '--peer', '127.0.0.1:0'];

async function status(url: string): Promise<string> {
  return statusLines(summaryOf(await survey({ ...NOBODY, url }, 15_000))).join('\n');
}

async function doctor(url: string): Promise<string> {
  return (await checkCluster({ ...NOBODY, url }))
    .map(({ level, check, node, message, advice }) =>
      [level, check, node, message, advice].join(' '),
    )
    .join('\n');
}

test('status and doctor check a node whose loopback address leads to another node', async () => {
  await using cluster = await LibraryCluster.start(3);
  const [url = '', , listen = ''] = cluster.urls;
  await cluster.node(2).close();
  cluster.nodes[2] = await cluster.open(2, { http: { listen, advertise: url } });
  const row = new RegExp(`^n3 +up .*${url}$`, 'm');
  await until('the address', async () => row.exec(await status(url)));
  assert.doesNotMatch(await status(url), /cannot ask/);
  const findings = await doctor(url);
  assert.doesNotMatch(findings, /not checked/);
  assert.match(findings, /space n3/);
  assert.equal((await fetch(`http://${url}/metrics?node=n9`)).status, 400);
});

test('status and doctor name a wrong secret, and so does a node that shows it', async () => {
  await using cluster = await LibraryCluster.start(3, { secret: 'right' });
  const {
    urls: [good = '', , bad = ''],
    peers: [, , peer = ''],
    root,
  } = cluster;
  await cluster.node(2).close();
  const own = ['--data', `${root}/n3`, '--http', bad, '--peer', peer];
  await using wrong = new Program(['serve', ...own, '--cluster-secret', 'x']);
  await wrong.prints(/ serves /);
  assert.match(await status(good), /2 of 3 voters are up.*n3 +CUT OFF/s);
  const reason = /2 of 3 voters are up[^]*n3: .*different cluster secrets/;
  for (const url of [good, bad])
    await until('the reason', async () => reason.exec(await status(url)));
  assert.match(await doctor(good), /^error address n3 .*Give all nodes the same secret/m);
  assert.match(wrong.stderr, /in the process list.*easy to guess/s);
});

test('a node logs a member that stays away, but not a rolling restart', async () => {
  await using cluster = await LibraryCluster.start(3);
  const lines: string[] = [];
  let nowMs = 0;
  const clock = { now: () => nowMs, calendar: () => SYSTEM_CLOCK.calendar() };
  const logger = withProblems(recordingLogger(lines), clock);
  const logged = (): string[] => {
    problemsOf(logger).refresh();
    return lines.filter((line) => line.includes('"problem":"disconnected"'));
  };
  await cluster.node(0).close();
  cluster.nodes[0] = await cluster.open(0, { logger });
  const [url = ''] = cluster.urls;
  await until('all members', async () => !/cannot reach/.test(await doctor(url)) || null);
  await cluster.node(2).close();
  await until('the absence', async () => /n3 +DOWN/.exec(await status(url)));
  nowMs += 10_000;
  assert.deepEqual(logged(), []);
  nowMs += 30_000;
  assert.match(logged().join('\n'), /^warn .*not connected to n3.*$/);
  assert.doesNotMatch(await status(url), /not connected to n3/);
  cluster.nodes[2] = await cluster.open(2);
  await until('the end', () => logged().at(1) ?? null);
});

test('doctor cluster warns of a certificate and a CA that end soon', async () => {
  using folder = new CertificateFolder();
  const authority = new Authority('ends in a day');
  const pair = folder.pair('n', authority.issue({ commonName: 'n', names: ['127.0.0.1'] }));
  const tls = { ...pair, ca: folder.write('ca', authority.cert) };
  await using cluster = await LibraryCluster.start(1, { tls });
  const findings = await doctor(cluster.urls.join());
  assert.match(findings, /^warning certificate n1 The certificate for peer expires on/m);
  assert.match(findings, /^warning certificate n1 The CA for peer expires on/m);
});

test('doctor node warns of a weak secret on the command line', async () => {
  using folder = new CertificateFolder();
  const words = ['doctor', 'node', '--data', folder.path, ...ANY_PORTS, '--cluster-secret=x'];
  assert.match((await runProgram(words)).stdout, /warning +secret .*process list.*easy to guess/s);
});

test('doctor node and a failing start name the limit on address space', () => {
  using folder = new CertificateFolder();
  for (const command of [['doctor', 'node'], ['serve']]) {
    const words = [process.execPath, MAIN, ...command, '--data', folder.path, ...ANY_PORTS];
    const limited = ['-c', 'ulimit -v 4000000; exec "$@" 2>&1', 'sh', ...words];
    const ended = spawnSync('sh', limited, { encoding: 'utf8', timeout: 60_000 });
    assert.match(ended.stdout, /address space is limited to 3\.8 GiB.*ulimit -v/s);
    assert.notEqual(ended.status, 0);
  }
});

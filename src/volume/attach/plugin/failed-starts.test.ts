import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { problemsOf, withProblems } from '../../../base/pure/problems/list.ts';
import { Scope } from '../../../base/system/scope.ts';
import { DockerApi, type DockerContainer } from './docker-api.ts';
import { FailedStarts } from './failed-starts.ts';

const AWAY = 'Post "http://quorlite.sock/VolumeDriver.Mount": connect: no such file or directory';

function exited(id: string, policy: string, error: string): DockerContainer {
  return {
    Id: id,
    Name: `/${id}`,
    State: { Status: 'exited', Error: error, StartedAt: 'once' },
    HostConfig: { RestartPolicy: { Name: policy } },
  };
}

/** An engine on which the container `broken` never starts. */
function engineWith(...given: readonly DockerContainer[]) {
  const clock = new ManualClock();
  const containers = new Map(given.map((one) => [one.Id, one]));
  const cluster = { hasMajority: true };
  const started: string[] = [];
  const logger = withProblems(silentLogger, clock);
  const problems = problemsOf(logger);
  const starts = new FailedStarts({
    scope: new Scope({ clock, logger }),
    findVolume: () =>
      cluster.hasMajority ? Promise.resolve() : Promise.reject(new QuorliteError('timeout', '')),
    docker: {
      listExited: () => Promise.resolve(new Map(containers.keys().map((id) => [id, 'shop']))),
      inspect: (id) => Promise.resolve(containers.get(id) as DockerContainer),
      start: (id) => {
        started.push(id);
        if (id !== 'broken') return Promise.resolve(void containers.delete(id));
        starts.look();
        return Promise.reject(new Error('refused'));
      },
    },
  });
  const pass = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left--) {
      clock.advance(1000);
      await nextTurn();
      problems.refresh();
    }
  };
  starts.look();
  return { containers, cluster, started, pass, problems };
}

test('FailedStarts starts only containers whose restart has failed at the plugin', async () => {
  const { containers, started, pass } = engineWith(
    exited('waiting', 'unless-stopped', AWAY),
    exited('booted', 'always', 'error looking up volume plugin quorlite: not found'),
    exited('stopped', 'always', ''),
    exited('job', 'no', AWAY),
    exited('port', 'always', 'port is already allocated'),
    exited('moved', 'always', 'VolumeDriver.Mount: the volume shop is in use on node n2'),
  );
  await pass(20);
  containers.set('late', exited('late', 'on-failure', AWAY));
  await pass(200);
  assert.deepEqual(started, ['waiting', 'booted', 'late']);
});

test('FailedStarts waits for a majority however long, and then tries three times', async () => {
  const { containers, cluster, started, pass, problems } = engineWith(
    exited('broken', 'always', AWAY),
  );
  cluster.hasMajority = false;
  await pass(600);
  assert.equal(started.length, 0);
  cluster.hasMajority = true;
  await pass(600);
  assert.equal(started.length, 3);
  assert.deepEqual(
    problems.current().map(({ kind }) => kind),
    ['container-stopped'],
  );
  containers.clear();
  await pass(40);
  assert.deepEqual(problems.current(), []);
});

test('DockerApi asks only a running daemon, and only about its own driver', async (t) => {
  using run = fs.mkdtempDisposableSync(`${tmpdir()}/docker-`);
  const listed = ['local', 'q'].map((Driver) => ({
    Id: Driver,
    Mounts: [{ Driver, Name: 'shop' }],
  }));
  await using server = createServer(({ method }, response) => {
    if (method === 'POST') response.writeHead(500).end('no room');
    else response.end(JSON.stringify(listed));
  });
  await once(server.listen(`${run.path}/docker.sock`), 'listening');
  assert.equal(DockerApi.ofPlugin(`${run.path}/q.sock`, t.signal), null);
  const docker = DockerApi.ofPlugin(`${run.path}/docker/plugins/q.sock`, t.signal);
  assert.ok(docker !== null);
  assert.deepEqual(await docker.listExited(), new Map());
  fs.writeFileSync(`${run.path}/docker.pid`, '1');
  assert.deepEqual(await docker.listExited(), new Map([['q', 'shop']]));
  await assert.rejects(docker.start('q'), /no room/);
});

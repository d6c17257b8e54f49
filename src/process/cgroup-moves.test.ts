import assert from 'node:assert/strict';
import { test } from 'node:test';

import { cgroupMovesOf, WATCHDOG_CGROUP } from './cgroup-moves.ts';
import { parseMountTable } from './mount-table.ts';

const V2 = '1 0 0:1 / /v2 rw - cgroup2 none rw';
const HYBRID = `${V2}
2 0 0:2 / /systemd rw - cgroup none rw,xattr,name=systemd
3 0 0:3 / /memory rw - cgroup none rw,memory
4 0 0:4 / /cpu rw - cgroup none rw,cpu,cpuacct`;
const INIT = '3:cpu,cpuacct:/\n2:memory:/\n1:name=systemd:/init.scope\n0::/init.scope';

/** `to` has the parents of the destinations, or the reason why there are none. */
const CASES: Record<string, { own: string; init?: string; mounts?: string; to: RegExp }> = {
  'a service': { own: '0::/system.slice/a:b.service', to: /^\/v2$/ },
  'a pod in version 1': {
    own: '3:cpu,cpuacct:/pod/a\n2:memory:/pod/a\n1:name=systemd:/pod/a',
    to: /^\/cpu \/memory \/systemd$/,
  },
  'a service under a limit of another owner': {
    own: '2:memory:/limit\n1:name=systemd:/a.service\n0::/a.service',
    to: /^\/systemd \/v2$/,
  },
  'only such a limit': { own: '2:memory:/limit\n0::/', to: /needless/ },
  'a machine in a container': { own: '0::/box/ab', init: '0::/box/abc', to: /^\/v2\/box$/ },
  'a mount of only that container': {
    own: '0::/box/a',
    init: '0::/box',
    mounts: V2.replace(' / ', ' /box '),
    to: /^\/v2$/,
  },
  'the cgroup of process 1': { own: '0::/box', init: '0::/box', to: /needless/ },
  'no cgroups': { own: '', init: '', to: /needless/ },
  'room in its namespace': { own: '0::/a', init: '0::/../init.scope', to: /^\/v2$/ },
  'the root of its namespace': { own: '0::/', init: '0::/../init.scope', to: /namespace/ },
  'a cgroup outside its namespace': { own: '0::/../a', to: /namespace/ },
  'a mount from outside its namespace': {
    own: '0::/a',
    mounts: V2.replace(' / ', ' /.. '),
    to: /not mounted/,
  },
  'a mount of only its own cgroup': {
    own: '0::/a',
    mounts: V2.replace(' / ', ' /a '),
    to: /not mounted/,
  },
  'read-only cgroups': { own: '0::/a', mounts: V2.replace('rw', 'ro'), to: /read-only/ },
};

for (const [name, { own, init = INIT, mounts = HYBRID, to }] of Object.entries(CASES))
  test(`cgroupMovesOf() decides for a node with ${name}`, () => {
    const moves = cgroupMovesOf({ own, init, mounts: parseMountTable(mounts) });
    const text = moves.kind === 'possible' ? moves.folders.join(' ') : JSON.stringify(moves);
    assert.match(text.replaceAll(`/${WATCHDOG_CGROUP}`, ''), to);
  });

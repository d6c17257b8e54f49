/** A machine with systemd and a container engine, in namespaces of its own. */

import fs from 'node:fs';
import { join } from 'node:path';

import { ROOT } from '../../../scripts/root.ts';
import type { NodeSpec } from '../../../src/cli/processes.ts';
import { System } from '../deploy/system.ts';
import { installed } from '../volumes/application.ts';

export type ContainerEngine = 'docker' | 'podman';

const UNITS = '/etc/systemd/system';

const PODMAN_SETTINGS = `[containers]
pids_limit = 0
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"`;

/** The system has no D-Bus, and may lack the right to raise limits. */
const DOCKER_SETTINGS = { 'exec-opts': ['native.cgroupdriver=cgroupfs'], 'log-level': 'warn' };
const RAISED_LIMITS = /^(?:Limit|OOMScoreAdjust|ExecStartPre=.*modprobe).*\n/gm;

/** The network namespace outlives a boot, so this removes what the engine has put there. */
const RESET_NETWORK = `ip -o link | cut -d' ' -f2 | grep -oP '^(?!lo:|eth0@)[^:@]+' |
    xargs -rn1 ip link delete || true
  for table in nat filter; do iptables -t $table -F; iptables -t $table -X; done
  conntrack --flush 2>/dev/null`;

/** Its clients reach only its own engine, because `/run` is its own. */
export class EngineMachine extends System {
  readonly id: string;
  readonly host: string;

  /** The machine sees the folder `shared`, if given, as `/mnt/shared`. */
  constructor({ id, http, prefix }: NodeSpec, shared = '') {
    super({ network: String(prefix[1]).replace('--net=', ''), shared });
    this.id = id;
    this.host = http.replace(/:.*/, '');
    this.write('/etc/passwd', 'root:x:0:0::/root:\n');
    this.write('/etc/group', 'root:x:0:\ndocker:x:99:\n');
    this.write('/etc/hostname', id);
    this.write('/etc/hosts', `127.0.0.1 localhost ${id}\n`);
    this.write('/etc/resolv.conf', `nameserver ${this.host}\n`);
    this.copy('/etc/protocols', '/etc/protocols');
    this.copy(process.execPath, '/local/bin/node');
    this.write(
      '/local/bin/quorlite',
      '#!/bin/sh\nexec node /opt/quorlite/bin/quorlite.js "$@"',
      0o755,
    );
    for (const name of ['bin/quorlite.js', 'package.json'])
      this.copy(join(ROOT, name), `/opt/quorlite/${name}`);
    fs.cpSync('/etc/alternatives', this.pathOf('/etc/alternatives'), { recursive: true });
    fs.mkdirSync(this.pathOf('/var/log'), { recursive: true });
    fs.symlinkSync('../run', this.pathOf('/var/run'));
    this.write(`${UNITS}/service.d/log.conf`, '[Service]\nStandardOutput=append:/var/log/%N.log\n');
    this.write(`${UNITS}/multi-user.target`, '[Unit]\nWants=probe.service\n');
    this.copy(join(import.meta.dirname, 'probe.py'), '/opt/probe.py');
    this.write(`${UNITS}/probe.service`, '[Service]\nExecStart=/usr/bin/python3 /opt/probe.py\n');
  }

  /** Adds a file of the test's computer. */
  copy(from: string, to: string): void {
    fs.cpSync(from, this.pathOf(to), { dereference: true, recursive: true });
  }

  /** Adds a file of deploy/containers, unchanged. */
  ship(name: string, folder: string = UNITS): void {
    this.copy(join(ROOT, 'deploy/containers', name), `${folder}/${name}`);
  }

  /** Installs an engine on the running machine. Docker runs under the units of its package. */
  async install(engine: ContainerEngine): Promise<void> {
    if (engine === 'podman') {
      this.write('/etc/containers/containers.conf', PODMAN_SETTINGS);
      this.copy('/etc/containers/policy.json', '/etc/containers/policy.json');
      return;
    }
    for (const name of ['docker.service', 'docker.socket', 'containerd.service']) {
      const unit = fs.readFileSync(`/lib/systemd/system/${name}`, 'utf8');
      this.write(`${UNITS}/${name}`, unit.replaceAll(RAISED_LIMITS, ''));
    }
    this.write('/etc/docker/daemon.json', JSON.stringify(DOCKER_SETTINGS));
    const compose = installed('docker', 'conda/bin/docker-compose');
    this.copy(compose, '/local/lib/docker/cli-plugins/docker-compose');
    await this.sh('systemctl enable --now docker');
  }

  /** Also starts the enabled units, without waiting for them. */
  override async boot(): Promise<void> {
    await super.boot();
    await this.sh(`${RESET_NETWORK}; systemctl start --no-block multi-user.target`);
  }

  /** Kills the node, and waits until systemd has started the next. */
  async killNode(): Promise<void> {
    const pid = await this.sh('systemctl show -P MainPID quorlite');
    await this.sh('systemctl kill --kill-whom=main --signal=KILL quorlite');
    await this.until(`systemctl show -P MainPID quorlite | grep -qvxE '0|${pid}'`);
    await this.until('systemctl is-active quorlite');
  }

  /** Returns the output of a unit, over all boots. */
  logOf(unit: string): string {
    return fs.readFileSync(this.pathOf(`/var/log/${unit}.log`), 'utf8');
  }
}

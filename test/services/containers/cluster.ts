import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../cluster/nodes.ts';
import { isolatedTest } from '../../fault/isolated.ts';
import { Network, NETWORK_NEEDS } from '../../fault/network.ts';
import { awaitLeaders, isNoLeader, type ListedProblems } from '../leaders.ts';
import { installed } from '../volumes/application.ts';
import { type ImageApplication, loadImage, SHOP } from './images.ts';
import { type ContainerEngine, EngineMachine } from './machine.ts';
import type { ProbeWrite } from './writers.ts';

const SERVING_MS = 300_000;
const POLL_MS = 1000;

/** Longer than a node's default, because all machines share one computer. */
const ELECTION_TIMEOUT = process.env.ELECTION_TIMEOUT ?? '3s';

const REPORT = 'report.txt';

/** The archive of a cluster with `hasArchive`, as its machines see it. */
export const ARCHIVE_URL = 'file:///mnt/shared/archive';

/** Three machines, set up by `quorlite init`. */
export interface EngineClusterPlan {
  readonly engine: ContainerEngine;
  readonly hasWitness: boolean;
  readonly hasArchive?: boolean;
  /** Whether every machine answers for each application, as under the shipped units. */
  readonly hasProxies?: boolean;
  /** The path of an executable that the machines have instead of the built package. */
  readonly executable?: string;
  /** Each gets its image, and a volume with the file that probe.py writes. */
  readonly applications: readonly ImageApplication[];
}

/** Declares a test in which no node may log an error. It leaves the machines' logs in `results`. */
export function engineTest(
  test: EngineClusterPlan & { readonly file: string; readonly name: string },
  scenario: (cluster: EngineCluster) => Promise<void>,
): void {
  const results = installed('docker', basename(test.file, '.test.ts'));
  const report = `${results}/${REPORT}`;
  fs.rmSync(report, { force: true });
  // The scenario runs in another process, whose output appears only after a failure.
  process.once('exit', () => fs.existsSync(report) && fs.writeSync(1, fs.readFileSync(report)));
  isolatedTest({
    ...test,
    own: 'processes',
    needs: `test -w /dev/fuse; test -x /lib/systemd/systemd; ${NETWORK_NEEDS}`,
    scenario: async () => {
      await using cluster = new EngineCluster(test, results);
      await cluster.start();
      await scenario(cluster);
      await awaitLeaders(() => cluster.status());
      const logs = cluster.machines.map((machine) => machine.logOf('quorlite'));
      const errors = logs.join('').match(/.*(?:"level":"error"|This is a bug|^\s+at ).*/gm) ?? [];
      // The scenarios cut nodes off and leave volumes without a holder, which nodes must report.
      const isExpected = (line: string): boolean =>
        isNoLeader(line) || line.includes('"problem":"holder-lost"');
      assert.deepEqual(
        errors.filter((line) => !isExpected(line)),
        [],
      );
    },
  });
}

/** The machines of one test, and their network. */
export class EngineCluster implements AsyncDisposable {
  readonly plan: EngineClusterPlan;
  readonly machines: readonly EngineMachine[];
  /** The machines that have an engine. */
  readonly hosts: readonly EngineMachine[];
  readonly #results: string;
  readonly #network = new Network(3);
  readonly #shared = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-shared-'));

  constructor(plan: EngineClusterPlan, results: string) {
    this.plan = plan;
    const specs = this.#network.specs('/');
    this.machines = specs.map((spec) => new EngineMachine(spec, this.#shared.path));
    this.hosts = this.machines.slice(0, plan.hasWitness ? 2 : 3);
    this.#results = results;
    fs.rmSync(results, { recursive: true, force: true });
    fs.mkdirSync(results);
  }

  async start(): Promise<void> {
    const { engine, applications } = this.plan;
    const [first] = this.machines;
    await Promise.all(this.machines.map((machine) => machine.boot()));
    await Promise.all(this.hosts.map((machine) => machine.install(engine)));
    for (const application of applications) await loadImage(application, engine, this.hosts);
    await this.#installNodes();
    first.write('/seed/writers', '');
    for (const { name } of applications)
      await first.sh(`quorlite volume create ${name} --from /seed --owner 1000:1000`);
  }

  /** Adds a line to `trial.log`. */
  note(line: string): void {
    fs.appendFileSync(`${this.#results}/trial.log`, `${new Date().toISOString()} ${line}\n`);
  }

  /** Notes a line, which the test also prints at its end. */
  report(line: string): void {
    this.note(line);
    fs.appendFileSync(`${this.#results}/${REPORT}`, `${line}\n`);
  }

  /** Runs a script, notes its output, and checks that. */
  readonly shows = async (
    machine: EngineMachine,
    script: string,
    output: RegExp,
  ): Promise<void> => {
    const text = await machine.sh(`exec 2>&1; ${script}`);
    this.note(`${machine.id}$ ${script}\n${text}`);
    assert.match(text, output);
  };

  /** Waits until exactly one machine answers for the application, and that is not `excluded`. */
  serving(application: ImageApplication, excluded?: EngineMachine): Promise<EngineMachine> {
    const probeOf = (machine: EngineMachine): string =>
      this.plan.hasProxies === true
        ? `http://${machine.host}:${activePortOf(application)}/active`
        : urlOf(application, machine) + application.health;
    const find = async (): Promise<EngineMachine | null> => {
      const answers = await Promise.all(this.hosts.map((host) => isHealthy(probeOf(host))));
      const found = this.hosts.filter((_, at) => answers[at]);
      return found.length === 1 && found[0] !== excluded ? found[0] : await delay(POLL_MS, null);
    };
    return until(application.name, find, SERVING_MS);
  }

  /** Like `serving`, for the ports of an unchanged shipped unit. */
  active(excluded?: EngineMachine): Promise<EngineMachine> {
    return this.serving(SHOP, excluded);
  }

  /** Returns the records that probe.py has written to a volume, in order. */
  writesTo(name: string): ProbeWrite[] {
    return this.machines
      .flatMap((machine) => machine.logOf('probe').match(/.+\n/g) ?? [])
      .map((line) => JSON.parse(line) as ProbeWrite)
      .filter(({ volume }) => volume === name)
      .toSorted((one, other) => one.beganMs - other.beganMs);
  }

  /** Returns the next machine, other than `excluded`, on which probe.py writes to the volume. */
  holderOf(volume: string, excluded?: EngineMachine): Promise<EngineMachine> {
    const nowMs = Date.now();
    const hasWritten = ({ id }: EngineMachine): boolean =>
      this.writesTo(volume).some((one) => one.beganMs > nowMs && one.writer.startsWith(`${id} `));
    const find = (): EngineMachine | Promise<null> =>
      this.hosts.find((host) => host !== excluded && hasWritten(host)) ?? delay(POLL_MS, null);
    return until(`a write to ${volume}`, find, SERVING_MS);
  }

  /** Drops all packets between a machine and the others. Clients still reach it. */
  cutOff(machine: EngineMachine): void {
    const at = this.machines.indexOf(machine);
    for (const other of this.machines.keys()) if (other !== at) this.#network.partition(at, other);
  }

  heal(): void {
    this.#network.heal();
  }

  /** Waits until each node has caught up. */
  async ready(): Promise<void> {
    for (const machine of this.machines)
      await machine.until('systemctl show -P StatusText quorlite | grep -q ^Ready');
  }

  /** Asks the second machine for the cluster's status. A scenario may end without the first. */
  async status(): Promise<ListedProblems> {
    const [, second] = this.hosts;
    return JSON.parse(await second.sh('quorlite status --json || true')) as ListedProblems;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const machine of this.machines) {
      fs.cpSync(machine.pathOf('/var/log'), `${this.#results}/${machine.id}`, { recursive: true });
      await machine[Symbol.asyncDispose]();
    }
    this.#shared.remove();
  }

  async #installNodes(): Promise<void> {
    const [first, , last] = this.machines;
    const { executable } = this.plan;
    if (executable !== undefined)
      for (const machine of this.machines) machine.copy(executable, '/local/bin/quorlite');
    const hosts = this.hosts.map(({ host }) => host).join(' ');
    const witness = this.plan.hasWitness ? `--witness ${last.host}` : '';
    const archive = this.plan.hasArchive === true ? `--archive ${ARCHIVE_URL}` : '';
    first.write('/options.toml', `election-timeout = "${ELECTION_TIMEOUT}"\n`);
    const options = `${witness} ${archive} --containers --options /options.toml`;
    await first.sh(`quorlite init ${hosts} ${options} --dir /cluster`);
    for (const machine of this.machines)
      machine.copy(first.pathOf(`/cluster/${machine.id}`), '/own');
    await Promise.all(this.machines.map((machine) => machine.sh('sh /own/install')));
    await this.ready();
  }
}

/** The address at which a machine publishes an application. */
export function urlOf({ port }: ImageApplication, { host }: EngineMachine): string {
  return `http://${host}:${port}`;
}

/** The port of `--active-listen` in an application's unit. */
export function activePortOf({ port }: ImageApplication): number {
  return port + 1000;
}

function isHealthy(url: string): Promise<boolean> {
  const request = { headers: { connection: 'close' }, signal: AbortSignal.timeout(2 * POLL_MS) };
  return fetch(url, request).then(
    ({ ok }) => ok,
    () => false,
  );
}

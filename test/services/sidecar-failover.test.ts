// Tier: service
// Alone: with the default timeouts, no request may fail between the faults.

// Runs Gitea and JupyterHub under three sidecars with default options, each in a network namespace
// of its own. Clients use the HTTP APIs while the active node hands over, is killed and is cut off.
// GITEA names the program, and PYTHON a Python with JupyterHub. Each test takes some minutes.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { messageOf } from '../../src/base/pure/errors.ts';
import { until } from '../cluster/nodes.ts';
import { FaultCluster } from '../fault/cluster.ts';
import { isolatedTest } from '../fault/isolated.ts';
import { Network, NETWORK_NEEDS } from '../fault/network.ts';
import { rowsOf } from '../sidecar/content.ts';
import { activeOf, fileOf, Machines, statusWhen, TIMEOUT_MS } from '../sidecar/machines.ts';
import { repetitions } from '../soak.ts';
import { type Acknowledged, GITEA_SITE, HUB_SITE, PORT, type Site } from './sidecar-sites.ts';

const HANDOVERS = repetitions({ usual: 1, soak: 10 });
const KILLS = repetitions({ usual: 1, soak: 10 });

/** The test needs a cut that loses an action, and no single cut is sure to. */
const CUTS = 3;

const CLIENTS = 3;

/** Between two faults, the clients complete this many series of requests. */
const ACTS = 6;

/** A file to which the test appends its figures. */
const REPORT = process.env['REPORT'] ?? '/dev/null';

for (const site of [GITEA_SITE, HUB_SITE])
  isolatedTest({
    file: import.meta.filename,
    name: `${site.name} keeps or saves each action through failovers`,
    own: 'network',
    needs: NETWORK_NEEDS,
    scenario: () => tryOut(site),
  });

async function tryOut(site: Site): Promise<void> {
  const [program, ...words] = site.probe;
  assert.equal(spawnSync(program, words).status, 0, `${site.name} is missing: ${site.install}`);
  const network = new Network(3);
  const cluster = await FaultCluster.start((directory) =>
    network.specs(directory, []).map((spec) => {
      const own = ['--db', fileOf(spec), '--', ...site.configure(fileOf(spec))];
      return { ...spec, command: 'sidecar', args: [...spec.args, ...own] };
    }),
  );
  await using machines = new Machines(cluster);
  const trial = new Trial(site, machines);
  try {
    await trial.run(network);
  } catch (error) {
    const lines = cluster.lines.slice(-40).map(({ id, text }) => `${id} ${text.slice(0, 300)}`);
    throw new Error(`The nodes have logged:\n${lines.join('\n')}`, { cause: error });
  } finally {
    trial.isOver = true;
  }
}

class Trial {
  isOver = false;
  readonly #site: Site;
  readonly #machines: Machines;
  readonly #cluster: FaultCluster;
  readonly #acknowledged: Acknowledged[] = [];
  /** The failures of requests that no failover explains. */
  readonly #failures: string[] = [];
  #active = 0;
  /** Odd during a failover. */
  #phase = 0;
  #acts = 0;

  constructor(site: Site, machines: Machines) {
    [this.#site, this.#machines, this.#cluster] = [site, machines, machines.cluster];
  }

  async run(network: Network): Promise<void> {
    const cluster = this.#cluster;
    await this.#findActive();
    await this.#site.setUp(this.#url, fileOf(cluster.node(this.#active).spec));
    await this.#machines.converged();
    const clients = Array.from({ length: CLIENTS }, (_, client) => this.#use(client));
    await this.#repeat('handovers', HANDOVERS, (at) => cluster.node(at).stop(TIMEOUT_MS));
    assert.deepEqual(this.#saved(), [], 'A handover has lost a write');
    await this.#repeat('kills', KILLS, (at) => cluster.kill(at));
    await this.#repeat('cuts', CUTS, async (at) => {
      for (const other of cluster.others(at)) network.partition(at, other);
      const stopped = async (): Promise<true | null> => !(await this.#serves(at)) || null;
      await until('the command to be stopped', stopped, TIMEOUT_MS);
      network.heal();
    });
    this.isOver = true;
    await Promise.all(clients);
    await this.#check();
  }

  get #url(): string {
    return this.#urlOf(this.#active);
  }

  #urlOf(at: number): string {
    return this.#cluster.url(at).replace(/\d+$/, String(PORT));
  }

  async #serves(at: number): Promise<boolean> {
    const response = await fetch(this.#urlOf(at) + this.#site.health).catch(() => null);
    await response?.text().catch(() => '');
    await delay(50);
    return response?.ok === true;
  }

  async #findActive(...except: readonly number[]): Promise<void> {
    const look = async (): Promise<number | null> => {
      const at = await activeOf(this.#cluster, ...except);
      return (await this.#serves(at)) ? at : null;
    };
    this.#active = await until('the application', look, 3 * TIMEOUT_MS);
  }

  async #use(client: number): Promise<void> {
    for (let count = 0; !this.isOver; count++) {
      const phase = this.#phase;
      const note = (done: Acknowledged): void => void this.#acknowledged.push(done);
      try {
        await this.#site.act(this.#url, `user-${client}-${count}`, note);
        this.#acts++;
      } catch (error) {
        if (phase === this.#phase && phase % 2 === 0) this.#failures.push(messageOf(error));
        await delay(100);
      }
    }
  }

  async #repeat(what: string, count: number, fail: (at: number) => Promise<void>): Promise<void> {
    const cluster = this.#cluster;
    const times: number[] = [];
    for (let round = 0; round < count; round++) {
      const wanted = this.#acts + ACTS;
      await until('progress', () => this.#acts >= wanted || null, TIMEOUT_MS);
      const [old, start] = [this.#active, performance.now()];
      this.#phase++;
      await fail(old);
      await this.#findActive(old);
      this.#phase++;
      times.push(Math.round(performance.now() - start));
      await cluster.restart(old);
      await statusWhen(cluster.url(old), ({ state }) => state === 'replicating');
    }
    this.#report(`${what}: ms until it serves again ${times.join()}`);
  }

  /** Returns the saved rows of all files. */
  #saved(): readonly string[] {
    const sql = 'SELECT row FROM __marmot__conflicts';
    return this.#machines.apps.flatMap((app) => rowsOf(app, sql).flat().map(String));
  }

  async #check(): Promise<void> {
    const site = this.#site;
    await this.#machines.converged();
    const owners = new Map(rowsOf(this.#machines.apps[0], site.owners) as [string, string][]);
    const saved = this.#saved().join();
    for (const { mark, owner, token } of this.#acknowledged) {
      if (owners.has(mark)) assert.equal(owners.get(mark), owner, `The owner of ${mark}`);
      else assert.ok(saved.includes(`"${mark}"`), `${mark} is neither kept nor saved`);
      if (token !== undefined)
        assert.equal(await site.userOf(this.#url, token), owners.has(mark) ? owner : null);
    }
    const lost = this.#acknowledged.filter(({ mark }) => !owners.has(mark)).length;
    this.#report(`${this.#acknowledged.length} actions, of which ${lost} are only saved`);
    assert.ok(lost > 0, 'The cuts have lost nothing, so nothing was shown');
    assert.deepEqual(this.#failures, []);
  }

  #report(text: string): void {
    const counts = `${this.#saved().length} saved rows, ${this.#failures.length} failed requests`;
    appendFileSync(REPORT, `${this.#site.name}: ${text}; ${counts}\n`);
  }
}

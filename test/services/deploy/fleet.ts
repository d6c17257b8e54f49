// Machines without Node or user namespaces, an operator's computer, and clients of PocketBase.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

import { ROOT } from '../../../scripts/root.ts';
import { isolatedTest } from '../../fault/isolated.ts';
import { Network, NETWORK_NEEDS } from '../../fault/network.ts';
import { installed } from '../volumes/application.ts';
import { System, type SystemOptions } from './system.ts';

/** The rest of a command line of `init`, after the machines. */
export const POCKETBASE: string =
  '--executable /usr/bin/quorlite --archive file:///mnt/shared/archive --app-user pocketbase ' +
  '--volume /srv/pb_data --proxy 80=127.0.0.1:8090 --health http://127.0.0.1:8090/api/health ' +
  '-- /opt/pocketbase serve --dir /srv/pb_data';

const MIGRATION = `migrate((app) => {
  const fields = [{ name: 'text', type: 'text' }];
  app.save(new Collection({ type: 'base', name: 'notes', listRule: '', createRule: '', fields }));
  const user = { email: 'ann@example.com', password: 'a long password' };
  app.save(new Record(app.findCollectionByNameOrId('_superusers'), user));
});`;

const NOTES = '/api/collections/notes/records';

/** Returns the address of machine 1, 2 or 3. */
export function hostOf(machine: number): string {
  return `10.77.0.${machine}`;
}

/** Declares a trial. It needs `npm run build:packages`, and `volumes/install pocketbase`. */
export function fleetTest(
  file: string,
  name: string,
  trial: (fleet: Fleet) => Promise<void>,
): void {
  isolatedTest({
    file,
    name,
    own: 'processes',
    needs: `${NETWORK_NEEDS}; test -c /dev/fuse; test -x /lib/systemd/systemd`,
    scenario: async () => {
      await using fleet = new Fleet();
      await fleet.start();
      await trial(fleet).catch(async (cause: unknown) => {
        throw new Error(await fleet.logs(), { cause });
      });
    },
  });
}

/** The systems of one trial. */
export class Fleet implements AsyncDisposable {
  readonly desk: System;
  /** What the operator has typed. */
  readonly commands: string[] = [];
  /** The notes that PocketBase has acknowledged. */
  readonly #notes: string[] = [];
  readonly #stack = new AsyncDisposableStack();
  readonly #shared = this.#stack.use(fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-shared-')));
  readonly #machines = new Map<number, System>();

  constructor() {
    void new Network(3);
    this.desk = this.#makeSystem({});
  }

  /** Boots the operator's computer, which has downloaded the package. */
  async start(): Promise<void> {
    const processor = process.arch === 'x64' ? 'amd64' : process.arch;
    const [deb] = fs.globSync(join(ROOT, `build/packages/*_${processor}.deb`));
    assert(deb, 'Run `npm run build:packages` first');
    this.desk.write('/operator/quorlite.deb', fs.readFileSync(deb));
    this.desk.write('/var/lib/dpkg/status', fs.readFileSync('/var/lib/dpkg/status'));
    await this.desk.boot();
  }

  /** Boots a new machine. Only a witness lacks PocketBase and the archive's disk. */
  async provide(machine: number, role: 'data' | 'witness' = 'data'): Promise<void> {
    const network = `/run/netns/q${machine}`;
    const system = this.#makeSystem({
      network,
      ...(role === 'data' && { shared: this.#shared.path }),
    });
    if (role === 'data') {
      system.write(
        '/opt/pocketbase',
        fs.readFileSync(installed('pocketbase', 'pocketbase')),
        0o755,
      );
      system.write('/srv/pb_migrations/1_notes.js', MIGRATION);
    }
    await system.boot();
    this.#machines.set(machine, system);
    assert.match(
      await system.sh('command -v node quorlite || unshare -U true 2>&1 || true'),
      /not permitted/,
    );
  }

  machine(machine: number): System {
    return this.#machines.get(machine) ?? assert.fail(`Machine ${machine} is gone`);
  }

  /** Ends machines at once, and deletes their disks. */
  async lose(...machines: number[]): Promise<void> {
    await Promise.all(machines.map((one) => this.machine(one)[Symbol.asyncDispose]()));
    for (const one of machines) this.#machines.delete(one);
  }

  /** Runs and counts one command of the operator. */
  async type(where: number | 'desk', command: string): Promise<string> {
    assert.doesNotMatch(command, /[;&|\n]/);
    this.commands.push(command);
    const startedMs = performance.now();
    const output = await (where === 'desk' ? this.desk : this.machine(where)).sh(
      `cd /operator; ${command}`,
    );
    process.stdout.write(
      `${where}# ${command} (${Math.round(performance.now() - startedMs)} ms)\n${output}\n`,
    );
    return output;
  }

  /** Copies a folder of `init` to a machine, as scp would, and runs its script. */
  async install(machine: number, folder: string): Promise<void> {
    const target = this.machine(machine).pathOf(`/operator/${folder}`);
    this.commands.push(`copy ${folder}`);
    fs.cpSync(this.desk.pathOf(`/operator/quorlite-cluster/${folder}`), target, {
      recursive: true,
    });
    await this.type(machine, `sh ${folder}/install`);
    fs.rmSync(target, { recursive: true });
  }

  /** Resolves when PocketBase answers at each of those machines, and has all notes. */
  async checkNotes(...machines: number[]): Promise<void> {
    for (const one of machines) await this.machine(one).until('curl -sf localhost/api/health');
    const stored = new Set<string>();
    for (let page = 1; stored.size === 1000 * (page - 1); page++) {
      const answer = await send(machines, `${NOTES}?perPage=1000&page=${page}`);
      for (const item of (JSON.parse(answer) as { items: { text: string }[] }).items)
        stored.add(item.text);
    }
    assert.deepEqual(
      this.#notes.filter((note) => !stored.has(note)),
      [],
    );
    process.stdout.write(`All ${this.#notes.length} acknowledged notes are there\n`);
  }

  /** Writes through each of those machines during `work`, and returns the failures. */
  async underLoad(machines: readonly number[], work: () => Promise<unknown>): Promise<string[]> {
    const done = new AbortController();
    const failures: string[] = [];
    const before = this.#notes.length;
    const writers = machines.map(async (first) => {
      do {
        const note = crypto.randomUUID();
        await send([first, ...machines], NOTES, { text: note }).then(
          () => this.#notes.push(note),
          (error: unknown) =>
            failures.push(`${new Date().toISOString()} ${first}: ${String(error)}`),
        );
        await setTimeout(100);
      } while (!done.signal.aborted);
    });
    await Promise.all([work().finally(() => done.abort()), ...writers]);
    process.stdout.write(
      `${this.#notes.length - before} writes succeeded, and ${failures.length} failed\n`,
    );
    assert(this.#notes.length > before);
    return failures;
  }

  /** The archive may lack the last second. This waits until it has a new file. */
  async awaitArchive(active: number): Promise<void> {
    await this.machine(active).sh('quorlite exec -- touch /srv/pb_data/last');
    const exported = 'quorlite volume export --from file:///mnt/shared/archive /operator/out';
    await this.machine(active).until(
      `rm -rf /operator/out; ${exported} && test -e /operator/out/last`,
    );
  }

  async logs(): Promise<string> {
    const script = 'tail -n 25 /run/quorlite.log /dev/console | cut -c -300';
    const all = this.#machines.values().map((system) => system.sh(script).catch(String));
    return (await Promise.all(all)).join('\n');
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  #makeSystem(options: SystemOptions): System {
    const system = this.#stack.use(new System({ ...options, isBare: true }));
    system.writeBasics();
    return system;
  }
}

/** As with a name that has several addresses, only a refused connection is tried elsewhere. */
async function send(machines: readonly number[], path: string, body?: object): Promise<string> {
  for (const machine of machines) {
    const sent = request(`http://${hostOf(machine)}${path}`, {
      agent: false,
      method: body === undefined ? 'GET' : 'POST',
      headers: { 'content-type': 'application/json' },
      signal: AbortSignal.timeout(90_000),
    });
    try {
      const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [
        IncomingMessage,
      ];
      const answer = await text(response);
      assert.equal(response.statusCode, 200, answer);
      return answer;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ECONNREFUSED') throw error;
    }
  }
  throw new Error('All machines refuse the connection');
}

// Runs a site's sidecar on a simulated machine. It lives as long as the machine's process does.

import assert from 'node:assert/strict';

import { QuorliteError } from '../../src/base/pure/errors.ts';
import { nodeShards } from '../../src/programs/sidecar/cluster/node-shards.ts';
import type { Shards } from '../../src/programs/sidecar/cluster/shards.ts';
import { LOG, WAITING } from '../../src/programs/sidecar/file/layout.ts';
import { scan, SCAN_START } from '../../src/programs/sidecar/rows/scan.ts';
import type { Machine, Running } from '../cluster/machine.ts';
import type { World } from '../cluster/world.ts';
import type { Draw } from '../common/random.ts';
import { Site, type Step } from './site.ts';

/** What a host needs. */
export interface HostOptions {
  readonly world: World;
  readonly machine: Machine;
  readonly path: string;
  /** The number of shards. */
  readonly count: number;
  /** Whether a shard may claim that it no longer has the changes that the sidecar asks for. */
  readonly losesHistory: boolean;
  /** Whether a request that has timed out may arrive much later. */
  readonly delaysRequests: boolean;
}

/** A site, and its way to the node of its machine. */
export class Host {
  readonly site: Site;
  /** Requests that were reported as timed out, but will still be delivered to the shard later. */
  readonly late: (() => Promise<unknown>)[] = [];
  readonly machine: Machine;
  /** The path of a copy of the file, if one was made. */
  backup: string | null = null;
  isStepping = false;
  /** Tells which steps a script holds back. */
  skips: ((step: Step) => boolean) | null = null;
  readonly #options: HostOptions;
  readonly #draw: Draw;
  #process: { readonly running: Running; readonly shards: Shards } | null = null;

  constructor(options: HostOptions) {
    const { world, machine, path } = options;
    this.#options = options;
    this.machine = machine;
    this.#draw = world.drawFor(`host ${machine.id}`);
    this.site = new Site({ path, node: machine.id, shards: this.#shards(), clock: world.clock });
  }

  /** Runs steps of the sidecar. Returns whether they found work or failed, or no process runs. */
  async step(...names: readonly Step[]): Promise<boolean> {
    const { world, machine, count } = this.#options;
    const { running } = machine;
    if (running === null) return true;
    if (running !== this.#process?.running) {
      this.site.crash();
      this.#process = {
        running,
        shards: nodeShards(running.node.databases, { count, sink: null }),
      };
    }
    this.isStepping = true;
    try {
      return await this.site.step(...names.filter((name) => this.skips?.(name) !== true));
    } catch (error) {
      if (!(error instanceof QuorliteError) || error.code === 'corrupt') throw error;
      world.note(machine.id, `sidecar: ${error.message}`);
      return true;
    } finally {
      this.isStepping = false;
      requireNoRowMissing(this.site);
    }
  }

  #shards(): Shards {
    const unknown = new QuorliteError('unknown-outcome', 'injected failure');
    return {
      open: () => this.#call((shards) => shards.open()),
      members: () => this.#call((shards) => shards.members()),
      abandon: (request) => this.#call((shards) => shards.abandon(request)),
      query: (request) => this.#call((shards) => shards.query(request)),
      execute: async (request) => {
        const execute = () => this.#call((shards) => shards.execute(request));
        // A late schema change (only those use `json_each`) can stop a table for an operator.
        const mayBeLate =
          this.#options.delaysRequests && !Buffer.from(request.work).includes('json_each');
        if (mayBeLate && this.#happens('late requests')) {
          this.late.push(execute);
          throw unknown;
        }
        const reply = await execute();
        if (this.#happens('lost replies')) throw unknown;
        return reply;
      },
      changes: (request) =>
        this.#options.losesHistory && this.#happens('pruned streams')
          ? Promise.reject(new QuorliteError('not-kept', 'injected failure'))
          : this.#call((shards) => shards.changes(request)),
    };
  }

  async #call<T>(request: (shards: Shards) => Promise<T>): Promise<T> {
    const { machine } = this.#options;
    const process = this.#process;
    const outcome =
      process?.running === machine.running
        ? await machine.ask(() => request(process.shards))
        : null;
    if (outcome?.kind === 'done') return outcome.value;
    throw QuorliteError.from(
      outcome?.kind === 'error' ? outcome.error : 'the process died',
      'not-ready',
    );
  }

  #happens(what: string): boolean {
    const { world } = this.#options;
    if (!world.isWorking || !this.#draw.percent(4)) return false;
    world.count(what);
    return true;
  }
}

/** Each row that has a version must be in its table, or wait to be applied. */
function requireNoRowMissing({ sidecar: { isReady, replica } }: Site): void {
  if (replica.role !== 'peer') return;
  if (!isReady || !replica.checkSchema() || replica.log.backlog.rows > 0) return;
  const isWaiting = `SELECT 1 FROM ${WAITING} WHERE slot = ? AND key = ?`;
  // The versions of entries that were only read are not in the file yet.
  if (replica.file.number(`SELECT 1 FROM ${LOG}`) === 1) return;
  for (const table of replica.tables.values()) {
    if (replica.scans.has(table.tracked.slot)) continue;
    for (const key of scan(replica.file, table, SCAN_START).suspects)
      assert.ok(replica.file.number(isWaiting, table.tracked.slot, key), 'A row is missing');
  }
}

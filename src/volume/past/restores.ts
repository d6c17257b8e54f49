/**
 * Takes volumes back to an earlier moment. A request only adds a row to the catalog, and waits. The
 * catalog's leader has one node after another attempt it, until the row says how it has ended. So
 * a restore depends neither on its client nor on one node.
 */

import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { decodeError, isWorthRetry } from '../../base/pure/error-table.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import type { Catalog } from '../../cluster/catalog/records.ts';
import { failRestore } from '../../cluster/catalog/transitions.ts';
import { volumeOfOperation } from '../../cluster/catalog/volume-rules.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { Peers, refuseIfSick } from '../../cluster/control/peers.ts';
import type { ClusterParts } from '../../cluster/databases/cluster-parts.ts';
import { reportRefusedCopy } from '../../cluster/local/room-refusals.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { isSwitching } from '../tables/databases.ts';
import { askedText } from './asked-moment.ts';
import { attemptRestore } from './restore-attempt.ts';
import { planRestore, type VolumeRestoreRequest } from './restore-plan.ts';
import {
  askRestore,
  readRestores,
  type RestoredVolumes,
  type RestorePlan,
  type RestoreResult,
  type RestoreRow,
} from './restore-rows.ts';

/** How long another node may work on an attempt. */
const ATTEMPT_MS = 86_400_000;

/** A leader gives a restore up after this many rounds with a failure that could have passed. */
const ROUNDS_MAX = 20;

/** A node's share in the restores of volumes. */
export class VolumeRestores {
  readonly #parts: ClusterParts;
  readonly #peers: Peers<string>;
  /** How many rounds of each restore have failed under this leader. */
  readonly #rounds = new Map<string, number>();

  constructor(parts: ClusterParts) {
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.volumeRestore, (token) => {
      refuseIfSick(parts.node);
      return this.#attempt(token);
    });
    parts.reconciler.restoreVolumes = (token) => this.#lead(token);
  }

  /**
   * Resolves when all databases are replaced.
   *
   * @throws {QuorliteError} `unknown-outcome` if it may go on. After any other, nothing has changed
   */
  async restore(request: VolumeRestoreRequest): Promise<RestoreResult> {
    await this.#parts.agent.catchUp(STEP_MS);
    return await this.#run(request.token, await planRestore(this.#parts, request));
  }

  /** Brings back the dropped volume whose last `metadata` that was. @throws as `restore` */
  async undrop(volume: string, metadata: GroupId): Promise<RestoredVolumes> {
    const targets = [{ kind: 'undo', volume, folder: metadata } as const];
    const plan = { targets, isForced: false, attached: volume, isUndrop: true } as const;
    return await this.#run(hexadecimal(this.#parts.random, 32), plan);
  }

  async #run(token: string, plan: RestorePlan): Promise<RestoreResult> {
    await this.#parts.node.writeBarrier.pass(STEP_MS);
    const { rows } = await this.#parts.table.change(askRestore(token, plan), STEP_MS);
    if (rows.length === 0) {
      const text = 'Cannot restore now: another restore of a volume is under way';
      throw new QuorliteError('invalid-request', `${text}. It ends by itself`);
    }
    const row = await this.#whenEnded(token, plan).catch((cause: unknown) => {
      const text = `The restore goes on, but this node cannot follow it: ${messageOf(cause)}`;
      throw new QuorliteError('unknown-outcome', text, { cause });
    });
    if (row.phase === 'failed') throw decodeError(row.outcome, 'not-kept');
    const { leftOut = [] } = JSON.parse(row.plan) as RestorePlan;
    return { ...(JSON.parse(row.outcome) as RestoredVolumes), leftOut };
  }

  async #whenEnded(token: string, { targets }: RestorePlan): Promise<RestoreRow> {
    const { agent } = this.#parts;
    const hasEnded = (catalog: Catalog): boolean =>
      !catalog.volumeRestores.includes(token) &&
      !targets.some(({ volume }) => isSwitching(catalog, volume));
    // Catching up fails if this node stops or is cut off.
    do await agent.catchUp(STEP_MS);
    while (!(await agent.until(hasEnded, STEP_MS)));
    return await this.#rowOf(token);
  }

  /** One round of attempts. The reconciler repeats it until the restore has ended. */
  async #lead(token: string): Promise<void> {
    const { agent, node, table, logger } = this.#parts;
    const plan = JSON.parse((await this.#rowOf(token)).plan) as RestorePlan;
    const volumes = new Set<string | null>(plan.targets.map(({ volume }) => volume));
    // An attempt that an earlier leader has asked for may still run.
    const isFree = (catalog: Catalog): boolean =>
      !catalog.operations.some(
        (one) => one.phase === 'staging' && volumes.has(volumeOfOperation(catalog, one)),
      );
    if (!(await agent.until(isFree, STEP_MS))) return;
    const round = (this.#rounds.get(token) ?? 0) + 1;
    this.#rounds.delete(token);
    const failures = new Map<NodeId, QuorliteError>();
    for (const id of node.isWitness ? this.#peers.others : [node.id, ...this.#peers.others]) {
      try {
        if (id === node.id) await this.#attempt(token);
        else await this.#peers.ask(id, token, { timeoutMs: ATTEMPT_MS });
        return;
      } catch (error) {
        failures.set(id, QuorliteError.from(error, 'disk'));
      }
      if (!node.isLeader) return;
    }
    const failure = failureOf(plan, failures);
    if (failures.values().some(mayPass) && round < ROUNDS_MAX) {
      this.#rounds.set(token, round);
      throw failure;
    }
    await table.change(failRestore(token, failure), STEP_MS);
    logger.warn?.('A restore is refused', { reason: failure.message });
    const request = { subject: [...volumes].join(', '), attempt: `restore ${describe(plan)}` };
    for (const error of failures.values()) reportRefusedCopy(logger, request, error);
  }

  async #attempt(token: string): Promise<Uint8Array> {
    const { agent, logger } = this.#parts;
    await agent.catchUp(STEP_MS);
    const row = await this.#rowOf(token);
    if (row.phase !== 'asked') return NO_BYTES;
    const plan = JSON.parse(row.plan) as RestorePlan;
    const fields = { restore: describe(plan) };
    logger.info?.('Preparing a restore', fields);
    await attemptRestore(this.#parts, token, plan);
    logger.info?.('Finished a restore', fields);
    return NO_BYTES;
  }

  async #rowOf(token: string): Promise<RestoreRow> {
    const row = (await readRestores(this.#parts.table)).find((one) => one.token === token);
    return must(row, () => `The catalog lacks the restore ${token}`);
  }
}

function mayPass(error: QuorliteError): boolean {
  return error.code === 'timeout' || isWorthRetry(error, 'soon', 'elsewhere');
}

/** Sums up why no node could do it. Its code invites no retry, which would get the same answer. */
function failureOf(plan: RestorePlan, failures: ReadonlyMap<NodeId, QuorliteError>): QuorliteError {
  const reasons = [...Map.groupBy(failures, ([, { message }]) => message)].map(([message, nodes]) =>
    nodes.length === failures.size
      ? message
      : `on ${nodes.map(([id]) => id).join(', ')}, ${message}`,
  );
  const isLost = failures.values().some(({ code }) => code === 'not-kept');
  const text = `Cannot restore ${describe(plan)}: ${reasons.join('; ')}. Nothing has changed`;
  return new QuorliteError(isLost ? 'not-kept' : 'invalid-request', text);
}

function describe({ targets, isUndrop }: RestorePlan): string {
  const first = must(targets[0], () => 'A restore has no target');
  const undone = isUndrop === true ? 'its drop' : 'the last restore';
  const goal = first.kind === 'undo' ? `the state before ${undone}` : askedText(first);
  const names = targets.map(({ volume }) => volume).join(', ');
  return `the ${targets.length === 1 ? 'volume' : 'volumes'} ${names} to ${goal}`;
}

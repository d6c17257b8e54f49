import { isOutcomeUnknown } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { hexadecimal } from '../../base/pure/prng.ts';
import { isTransient } from '../../base/system/failures.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { passLeftOut } from '../catalog/left-out.ts';
import { notRestored, unknownDatabase } from '../catalog/names.ts';
import { unlessOutdated } from '../catalog/placement/check.ts';
import { idsIn } from '../catalog/placement/placement.ts';
import { type Catalog, type DatabaseRecord, isAligned, recordOf } from '../catalog/records.ts';
import {
  abort,
  begin,
  type Beginning,
  decide,
  force,
  seal,
  UPGRADE,
} from '../catalog/transitions.ts';
import type { Named } from './agent.ts';
import { CopyRooms } from './copy-room.ts';
import { HEADER_MS, type Parts, STEP_MS } from './parts.ts';
import type { Reconciler } from './reconciler.ts';
import { siteOfCopy } from './sites.ts';
import { aborted, type Content, stage } from './staging.ts';

/** Every node holds the name and the term of each database in memory, and writes all terms. */
export const DATABASES_MAX = 100_000;

/** A request for an operation. */
export interface Request extends Omit<Beginning, 'token' | 'copy'> {
  readonly copy: (Omit<Content, 'kind'> & { like: GroupId | null; patch: object }) | null;
  /** If set, it decides the operation, in one transaction with others. A rejection aborts it. */
  readonly decideWithOthers?: ((staged: StagedOperation) => Promise<void>) | undefined;
  /**
   * Whether the copy is the metadata of a state that programs may get. Otherwise a left-out volume
   * stays so. `decideWithOthers` must see to that itself.
   */
  readonly endsLeftOut?: true | undefined;
}

/** An operation whose copy a majority has. */
export interface StagedOperation {
  readonly token: string;
  readonly made: GroupId;
  readonly begins: Index;
}

/**
 * The request's side of an operation: begins it, makes its copy, and waits for its end. All later
 * steps belong to the reconciler, so they do not depend on this node.
 */
export class Operations {
  readonly rooms: CopyRooms;
  readonly #parts: Parts;
  readonly #reconciler: Reconciler;

  constructor(parts: Parts, reconciler: Reconciler) {
    this.rooms = new CopyRooms(parts);
    this.#parts = parts;
    this.#reconciler = reconciler;
  }

  /** Returns the database with this name. @throws {QuorliteError} `unknown-database` */
  get(name: string): Named {
    const { named } = this.#parts.agent;
    this.checkNotPlanned(name);
    const found = named.get(name);
    if (found === undefined) throw unknownDatabase(name, named);
    return found;
  }

  /** @throws {QuorliteError} `name-taken` if a database has this name */
  keepFree(name: string): void {
    this.checkNotPlanned(name);
    if (!this.#parts.agent.named.has(name)) return;
    throw new QuorliteError('name-taken', `the database ${name} already exists`);
  }

  /** @throws {QuorliteError} `too-large` if the cluster may get no further database */
  checkRoom(): void {
    if (this.#parts.agent.named.size < DATABASES_MAX) return;
    const text = `Cannot add a database: a cluster has at most ${DATABASES_MAX}`;
    throw new QuorliteError('too-large', `${text}. Drop some, or start another cluster`);
  }

  /** @throws {QuorliteError} `not-ready` if the restore of the cluster has yet to fill this name */
  checkNotPlanned(name: string): void {
    if (this.#parts.agent.catalog.planned.has(name)) throw notRestored(name);
  }

  /**
   * Catches up with the catalog, and waits for the decided operations that give or take one of
   * `names`. With `isForced`, it first makes them end without their headers.
   */
  async settle(names: readonly string[], timeoutMs: number, isForced = false): Promise<void> {
    const { agent, table } = this.#parts;
    const pending = ({ operations, databases }: Catalog): readonly string[] =>
      operations
        .filter(({ phase, name, old }) => {
          const own = [name, databases.get(old ?? -1)?.name];
          return phase === 'decided' && names.some((one) => own.includes(one));
        })
        .map(({ token }) => token);
    await agent.catchUp(timeoutMs);
    if (isForced)
      for (const token of pending(agent.catalog)) await table.change(force(token), STEP_MS);
    if (!(await agent.until((catalog) => pending(catalog).length === 0, STEP_MS))) throw busy();
  }

  /** Adds operations and headers to the catalog. */
  async upgrade(): Promise<void> {
    const { agent, table } = this.#parts;
    if (agent.catalog.isUpgraded) return;
    // The transition fails if another node was faster.
    const tried = table.change(UPGRADE, STEP_MS);
    await Promise.allSettled([tried]);
    await agent.catchUp(STEP_MS);
    if (await agent.until(({ isUpgraded }) => isUpgraded, 0)) return;
    await tried.catch(withoutEffect);
    throw busy();
  }

  /**
   * Runs the operation that `plan` asks for, which is called again if the catalog has changed.
   * Returns the database that it has made, if any.
   */
  async run(
    names: readonly string[],
    isForced: boolean,
    plan: () => Request | Promise<Request>,
  ): Promise<DatabaseRecord | null> {
    const { agent, node, table, random } = this.#parts;
    await node.writeBarrier.pass(STEP_MS);
    for (;;) {
      await this.settle(names, STEP_MS, isForced);
      const request = await plan();
      if (request.kind !== 'restore') this.checkNotPlanned(request.name ?? '');
      if (request.kind !== 'restore' && request.old === null) this.checkRoom();
      await this.upgrade();
      const old = request.old?.id;
      const others = agent.catalog.operations.filter((one) => one.old === old);
      const staged = others.find(({ phase }) => phase === 'staging')?.made ?? null;
      if (staged !== null && !isForced) throw busy();
      if (staged !== null) await table.change(abort(staged, true), STEP_MS);
      const isRevived = ({ lineage }: DatabaseRecord): boolean =>
        lineage === request.revived?.lineage;
      if (request.revived !== undefined && [...agent.catalog.databases.values()].some(isRevived))
        throw busy();
      const token = hexadecimal(random, 32);
      const site = await siteOfCopy({ ...this.#parts, watch: this.#reconciler.watch }, request);
      const copy = request.copy && { ...request.copy, maker: node.incarnation, site };
      if (copy?.room !== undefined) {
        if (site !== null) copy.room.placeOn(idsIn(site.nodes, node.members));
        const { bytes, extraBytes = 0 } = copy;
        await copy.room.require({ bytes: bytes - extraBytes, extraBytes });
      }
      agent.staging.add(token);
      let made: DatabaseRecord | null = null;
      try {
        const begun = table
          .change(begin({ ...request, token, copy }), STEP_MS)
          .catch(unlessOutdated);
        const [row] = (await (copy === null ? begun : begun.catch(withoutEffect))).rows;
        if (row === undefined) continue;
        if (copy !== null) {
          made = recordOf(row, true);
          await this.#prepare(token, made.id, request, { ...copy, kind: request.kind });
        }
      } catch (error) {
        await this.#giveUp(token, made);
        throw error;
      } finally {
        agent.staging.delete(token);
      }
      await this.#whenEnded(token);
      return made;
    }
  }

  /**
   * Returns whether an operation on `named` must do without its header.
   *
   * @throws {QuorliteError} `no-leader` if the operation could not end, and is not forced
   */
  async mustForce({ held, record }: Named, isForced: boolean): Promise<boolean> {
    if (isForced) return true;
    await this.upgrade();
    try {
      await held.use(({ headers }) => headers.set(record.header, STEP_MS));
    } catch (error) {
      const { code, message } = QuorliteError.from(error, 'not-ready');
      // The leader is busy, or the database has just been replaced.
      if (code === 'timeout' || code === 'unknown-outcome' || held.isRemoved) return false;
      // A header stops the other nodes from using the database. A single node needs none.
      if (this.#parts.node.members.length === 1 && code === 'no-leader') return true;
      const remedy = 'Start its nodes. If they are lost, drop or load it with the option "force"';
      const text = `Cannot change the database ${record.name} now (${message})`;
      throw new QuorliteError(code, code === 'disk-full' ? text : `${text}. ${remedy}`);
    }
    return false;
  }

  /** Makes the copy, and decides the operation. */
  async #prepare(token: string, id: GroupId, request: Request, content: Content): Promise<void> {
    const { agent, table } = this.#parts;
    await agent.catchUp(STEP_MS);
    const isSealed = ({ databases }: Catalog): boolean => {
      const old = databases.get(request.old?.id ?? -1);
      return !databases.has(id) || old === undefined || isAligned(old);
    };
    if (request.kind === 'convert' && !(await agent.until(isSealed, HEADER_MS)))
      throw new QuorliteError('timeout', 'Cannot change the protocol: the database stays busy');
    const begins = await stage(this.#parts, id, content);
    if (content.confirm !== undefined) {
      // The first call spares clients a pause. The second counts: no write can follow the seal.
      await content.confirm();
      await table.change(seal(token), STEP_MS).catch(withoutEffect);
      await agent.catchUp(STEP_MS);
      if (!(await agent.until(isSealed, HEADER_MS)))
        throw new QuorliteError('timeout', 'Cannot load the script: the database stays busy');
      await content.confirm();
    }
    if (request.decideWithOthers !== undefined)
      return await request.decideWithOthers({ token, made: id, begins });
    await content.room?.confirm();
    const predecessor = request.old ?? request.revived ?? null;
    const marks = request.endsLeftOut ? [] : passLeftOut(agent.catalog, predecessor, id);
    const decision = [...marks, ...decide(token, begins)];
    for (;;) {
      const phase = (await table.change(decision, STEP_MS)).rows[0]?.['phase'];
      if (phase === 'decided') return;
      await this.settle([request.name ?? ''], STEP_MS);
      if (!agent.catalog.databases.has(id) || request.kind === 'restore') throw aborted();
      this.keepFree(request.name ?? '');
    }
  }

  /** Aborts an operation, unless it is decided. If that fails, the reconciler tries again. */
  async #giveUp(token: string, made: DatabaseRecord | null): Promise<void> {
    this.#parts.agent.staging.delete(token);
    // This node's own catalog may lag, so do not wait for it to show the operation.
    if (made !== null)
      await this.#parts.table
        .change(abort(made.id, true), STEP_MS)
        .catch(this.#parts.scope.tolerate(isTransient));
    this.#reconciler.look();
  }

  /** Waits for the end of a decided operation. */
  async #whenEnded(token: string): Promise<void> {
    const { agent, table, clock } = this.#parts;
    const isOver = ({ operations }: Catalog): boolean =>
      operations.every((one) => one.token !== token);
    for (const deadline = clock.now() + HEADER_MS; clock.now() < deadline && !agent.isStopped;) {
      // A catalog that lacks the operation may be too old to have it.
      const before = table.index;
      const isCurrent = await this.#parts.scope.succeeds(agent.catchUp(STEP_MS), isTransient);
      if (isCurrent && (await agent.until(isOver, deadline - clock.now()))) return;
      if (!isCurrent) await agent.until(() => table.index > before, STEP_MS);
    }
    const text = 'The operation is decided, but has not ended yet';
    throw new QuorliteError('unknown-outcome', `${text}. It will when the database has a leader`);
  }
}

function busy(): QuorliteError {
  const text = 'the database is already being loaded, renamed or dropped: try again';
  return new QuorliteError('moved', text);
}

/** Rethrows the failure of a step that clients cannot see, even if it was committed. */
function withoutEffect(error: unknown): never {
  if (!isOutcomeUnknown(error)) throw error;
  const text = 'leader not found: the catalog did not answer, and no database has changed';
  throw new QuorliteError('no-leader', text, { cause: error });
}

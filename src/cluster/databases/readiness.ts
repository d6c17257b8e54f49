import { QuorliteError } from '../../base/pure/errors.ts';
import type { DatabaseStatus } from '../../database/requests/request.ts';
import { MAIN } from '../catalog/names.ts';
import type { Member } from './member.ts';

/** Interval between checks whether `main` is usable, while something delays it. */
const HOLD_MS = 5;

/** How far the start of a node has come. `status` describes the node without a database. */
type Phase =
  | { readonly kind: 'starting' }
  | {
      readonly kind: 'waiting';
      readonly status: () => DatabaseStatus;
      readonly onUsable: () => void;
    }
  | { readonly kind: 'usable'; readonly status: () => DatabaseStatus };

/** Decides whether a node takes the requests of clients. It can be held or stopped in any phase. */
export class Readiness {
  #phase: Phase = { kind: 'starting' };
  #stopReason: QuorliteError | null = null;
  #isUsable: (status: DatabaseStatus) => boolean = () => true;
  /** The errors of `hold`. */
  readonly #holds = new Set<QuorliteError>();

  get isMainUsable(): boolean {
    return this.#phase.kind === 'usable';
  }

  get isHeld(): boolean {
    return this.#holds.size > 0;
  }

  /** The error for a request that comes too early or too late. */
  get refusal(): QuorliteError {
    const state = this.#phase.kind === 'starting' ? 'still starting' : 'not part of a cluster yet';
    return this.#stopReason ?? notReady(`this node is ${state}`);
  }

  /** Marks the node as started. Calls `onUsable` when `main` accepts requests. */
  wait(status: () => DatabaseStatus, onUsable: () => void): void {
    this.#phase = { kind: 'waiting', status, onUsable };
  }

  /** Delays the first use of `main` until `isUsable` accepts its status. */
  holdUntil(isUsable: (status: DatabaseStatus) => boolean): void {
    this.#isUsable = isUsable;
  }

  /** Refuses all requests of clients, until the returned function is called. */
  hold(reason: string): () => void {
    const refusal = notReady(reason);
    this.#holds.add(refusal);
    return () => void this.#holds.delete(refusal);
  }

  stop(reason: QuorliteError): void {
    this.#stopReason = reason;
  }

  /** Returns the status of the node. @throws {QuorliteError} while it is starting */
  status(): DatabaseStatus {
    if (this.#phase.kind === 'starting') throw this.refusal;
    return this.#phase.status();
  }

  /** Returns `member` if it takes requests. @throws {QuorliteError} otherwise */
  check(member: Member | null): Member {
    if (member?.agent.knowsUsers !== true || member.agent.isStopped) throw this.refusal;
    for (const refusal of this.#holds) throw refusal;
    return member;
  }

  /** Ends the wait once `main` is ready. Call it whenever the node has matched the catalog. */
  awaitMain(member: Member): void {
    const { agent, node, scope } = member;
    const phase = this.#phase;
    const held = node.held.get(agent.named.get(MAIN)?.record.id ?? -1);
    if (phase.kind !== 'waiting' || held === undefined || agent.isStopped) return;
    const again = (): void => this.awaitMain(member);
    if (!held.isReady) held.whenReady(again);
    else if (this.isHeld || !this.#isUsable(held.status())) scope.after(HOLD_MS, again);
    else {
      this.#phase = { kind: 'usable', status: phase.status };
      phase.onUsable();
    }
  }
}

function notReady(reason: string): QuorliteError {
  return new QuorliteError('not-ready', `store not ready: ${reason}`);
}

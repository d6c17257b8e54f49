/** Decides what an operator's order changes, and when it has been carried out. Pure. */

import { isOlder } from '../../base/pure/app-versions.ts';
import {
  type ApplicationOrder,
  type ApplicationReport,
  type HostReport,
  type InstanceState,
} from '../../base/pure/application-report.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { ApplicationOrders } from '../../cluster/catalog/records.ts';

/** What an operator asks for. */
export interface OrderRequest {
  readonly kind: ApplicationOrder;
  /** Where a `move` goes. Null leaves the choice to the cluster. */
  readonly node: NodeId | null;
  readonly allowsOlder: boolean;
}

/** How far the nodes have followed an order. */
export type OrderProgress =
  | { readonly kind: 'pending' }
  | { readonly kind: 'done' }
  | { readonly kind: 'failed'; readonly reason: string };

/** The states in which a node runs no command. */
const AT_REST: ReadonlySet<InstanceState> = new Set(['standby', 'stopped', 'failed']);

/**
 * Returns the orders after `request`, or `orders` itself if they already say that.
 *
 * @throws {QuorliteError} `invalid-request` if it would end an instance that no other could follow
 */
export function nextOrders(
  orders: ApplicationOrders,
  report: ApplicationReport,
  request: OrderRequest,
): ApplicationOrders {
  const { kind, allowsOlder } = request;
  const next = { ...orders, revision: orders.revision + 1, target: null };
  if (report.state === 'none') throw refusal(request, 'no node runs one. See quorlite run');
  if (kind === 'stop') return orders.isStopped ? orders : { ...next, isStopped: true };
  if (kind === 'restart' && orders.isStopped)
    throw refusal(request, 'it is stopped. Run: quorlite app start');
  if (kind === 'start' && ['serving', 'starting'].includes(report.state)) return orders;
  const staysThere = request.node === report.node && (orders.target ?? report.node) === report.node;
  if (kind === 'move' && request.node !== null && staysThere) return orders;
  const host = chooseHost(report, request);
  return {
    ...next,
    isStopped: kind === 'move' && orders.isStopped,
    target: host.everywhere ? null : host.id,
    version: allowsOlder && isOlder(host.version, orders.version) ? host.version : orders.version,
  };
}

/** Compares the reports from `before` and `after` the catalog got `orders`. */
export function progressOf(
  orders: ApplicationOrders,
  { before, after }: Readonly<Record<'before' | 'after', ApplicationReport>>,
): OrderProgress {
  for (const { id, failure, failures } of after.nodes) {
    const isNew = failures !== before.nodes.find((one) => one.id === id)?.failures;
    if (isNew && failure?.revision === orders.revision)
      return { kind: 'failed', reason: `on node ${id}, it ${failure.reason}` };
  }
  const hasArrived = ({ state, revision }: HostReport): boolean =>
    revision === orders.revision && state === (orders.isStopped ? 'stopped' : 'serving');
  const isSettled = (host: HostReport): boolean =>
    hasArrived(host) || (AT_REST.has(host.state) && (!host.everywhere || host.obstacle !== null));
  if (!after.nodes.every(isSettled)) return { kind: 'pending' };
  // A deposed instance serves until its node hears of that.
  const host = after.nodes
    .filter((one) => one.everywhere || one.id === after.node)
    .find(hasArrived);
  if (host !== undefined && (orders.target ?? host.id) !== host.id)
    return { kind: 'failed', reason: `node ${host.id} has taken it, and not ${orders.target}` };
  if (host !== undefined) return { kind: 'done' };
  const canBegin = after.nodes.some(({ obstacle }) => obstacle === null);
  const staysVacant = orders.target === null && after.node === null && !canBegin;
  return { kind: orders.isStopped && staysVacant ? 'done' : 'pending' };
}

/** Of the candidates that can start an instance, returns one with the newest version. */
function chooseHost(report: ApplicationReport, request: OrderRequest): HostReport {
  const candidates = candidatesOf(report, request);
  const able = candidates
    .filter(
      ({ obstacle }) => obstacle === null || (request.allowsOlder && obstacle.kind === 'version'),
    )
    .sort((a, b) => a.failures - b.failures);
  const newest = able.find((one) => !able.some(({ version }) => isOlder(one.version, version)));
  if (newest !== undefined) return newest;
  const reasons = candidates.map(({ id, obstacle }) => `node ${id} says: ${obstacle?.message}`);
  throw refusal(request, reasons.join('; ') || 'no node that could take it answers');
}

function candidatesOf(report: ApplicationReport, request: OrderRequest): readonly HostReport[] {
  const { nodes, unreachable } = report;
  const { kind, node } = request;
  if (kind !== 'move') {
    const active = nodes.find(({ id }) => id === report.node);
    return active === undefined ? nodes : [active];
  }
  if (nodes.some(({ everywhere }) => everywhere))
    throw refusal(request, 'with --active all, it runs on every node');
  if (node === null) return nodes.filter(({ id }) => id !== report.node);
  if (unreachable.includes(node)) throw refusal(request, `node ${node} does not answer`);
  const named = nodes.find(({ id }) => id === node);
  if (named !== undefined) return [named];
  const ids = nodes.map(({ id }) => id).join(', ');
  throw refusal(request, `${node} is not one of the nodes that run it: ${ids}`);
}

function refusal({ kind }: OrderRequest, reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot ${kind} the application: ${reason}`);
}

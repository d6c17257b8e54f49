import { Scope } from '../../base/system/scope.ts';
import type { Database } from '../../database/requests/database.ts';
import { sickDisk } from '../../database/requests/outcome-errors.ts';
import { NEW_SETTINGS } from '../../sqlite/request/database-settings.ts';
import { Scheduler } from '../background/scheduler.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { CatalogTable } from '../catalog/table.ts';
import { Agent } from '../control/agent.ts';
import { relayBarrier } from '../control/barrier-relay.ts';
import { CatchUps } from '../control/catch-ups.ts';
import { awaitFirstCopies } from '../control/first-copies.ts';
import { Losses } from '../control/losses.ts';
import { Operations } from '../control/operations.ts';
import type { Parts } from '../control/parts.ts';
import { Reconciler } from '../control/reconciler.ts';
import type { HasTenant } from '../history/other-database.ts';
import { ShortHistory } from '../history/short-history.ts';
import { TimeTravel } from '../history/time-travel.ts';
import { Undos } from '../history/undos.ts';
import type { DatabaseInfo } from '../local/registry.ts';
import { PastExchange } from '../past/exchange.ts';
import { Mover } from '../placement/mover.ts';
import { Redundancy } from '../redundancy/redundancy.ts';
import { RemovalGate } from '../redundancy/removal.ts';
import { DepartureCheck } from '../scrub/departure-check.ts';
import { startScrubber } from '../scrub/kinds.ts';
import type { Scrubber } from '../scrub/scrubber.ts';
import type { ClusterParts } from './cluster-parts.ts';
import { Upkeep } from './upkeep.ts';

/** Timeout for catching up with the leader, for example to look up an unknown database. */
export const FIND_MS = 5000;

/** What a node has before it is a member. */
export type MemberPorts = Pick<Parts, 'clock' | 'random' | 'logger'>;

/** The parts of a node that is a member of a cluster. */
export interface Member extends ClusterParts {
  readonly upkeep: Upkeep;
  readonly catchUps: CatchUps;
  readonly exchange: PastExchange;
  readonly mover: Mover;
  readonly scrubber: Scrubber;
  readonly departureCheck: DepartureCheck;
  readonly redundancy: Redundancy;
  readonly removalGate: RemovalGate;
  readonly past: TimeTravel;
}

/** What an operation on a database needs of its node. */
export interface Management {
  /** The machine's own clock. */
  readonly clock: MemberPorts['clock'];
  /** @throws {QuorliteError} `not-ready` or `stopping` if the node takes no requests now */
  entered(): Member;
  /** Like `entered`. @throws {QuorliteError} `no-data` on a witness */
  withData(): Member;
  gateOf(name: string): Database;
  /** Describes `record`, or else the database that has the name now. */
  describe(name: string, record: DatabaseRecord | null): DatabaseInfo;
  renewCodes(name: string): Promise<void>;
}

type MemberHooks = ConstructorParameters<typeof Agent>[1] &
  Pick<Management, 'gateOf'> & { readonly hasTenant: HasTenant };

/** Builds the services of a member. The caller starts its agent, whose `stop` stops them all. */
export function assembleMember(
  { node, catalog, random, logger }: MemberPorts & Pick<Member, 'node' | 'catalog'>,
  hooks: MemberHooks,
): Member {
  const isOld = /^0\.[12]\./.test(node.opened.storage.directory.createdBy);
  const table = new CatalogTable(catalog, random, isOld ? {} : NEW_SETTINGS);
  const { clock } = node;
  const ports = { random, logger, clock, scope: new Scope({ clock, logger }) };
  const agent = new Agent({ ...ports, node, table }, hooks);
  const parts = { ...ports, node, table, agent };
  const reconciler = new Reconciler(parts);
  const scheduler = new Scheduler(parts);
  const upkeep = new Upkeep(scheduler, (name) => hooks.gateOf(name));
  const operations = new Operations(parts, reconciler);
  const undos = new Undos(parts);
  const past = new TimeTravel({ ...parts, operations, undos }, hooks.hasTenant);
  const exchange = new PastExchange(scheduler);
  const scrubber = startScrubber({ ...parts, exchange });
  const mover = new Mover(parts, exchange.handOver);
  const redundancy = new Redundancy(parts);
  const removalGate = new RemovalGate(parts, redundancy);
  const departureCheck = new DepartureCheck(parts, scrubber);
  removalGate.checkRemaining = (leaving, deadline) => departureCheck.run(leaving, deadline);
  redundancy.own.damage = () => scrubber.repairs.countByGroup();
  parts.scope.spawn(awaitFirstCopies(parts));
  relayBarrier(parts);
  node.opened.disks.onHung = (): void => {
    const error = sickDisk();
    for (const held of node.held.values()) held.refuseWaiting(error);
  };
  node.host.groups.knowsGroupsOf = (id) =>
    reconciler.knowsGroupsOf(id) && exchange.departures.mayLeave(id);
  node.host.groups.removals = exchange.departures;
  return {
    ...parts,
    catalog,
    losses: new Losses(parts),
    reconciler,
    scheduler,
    shortHistory: new ShortHistory(parts),
    upkeep,
    catchUps: new CatchUps(parts),
    exchange,
    mover,
    scrubber,
    departureCheck,
    redundancy,
    removalGate,
    operations,
    past,
    undos,
  };
}

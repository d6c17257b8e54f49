/**
 * Makes the node n1 of a test's cluster one without copies. `main` is always on all nodes, so an
 * ordinary database stands in for it. This module runs in every process that has a node.
 */

import { setTimeout as delay } from 'node:timers/promises';

import { MAIN } from '../../src/cluster/catalog/names.ts';
import { NodeDatabases } from '../../src/cluster/databases/databases.ts';
import { RelayLink } from '../../src/database/relay/link.ts';
import type { Database } from '../../src/database/requests/database.ts';
import { until } from '../cluster/nodes.ts';
import { READY, RELAYED } from './signs.ts';

/** The database that answers to the name `main`. */
export const STAND_IN = 'stand-in';

/** How many nodes a cluster needs, so that one has no copy. */
export const NODES = 4;

const TIMEOUT_MS = 30_000;
const CLIENT_ERRANDS = ['execute', 'query', 'changes', 'pull', 'backup'];
const SYNCHRONOUS = ['abandon', 'onlyReads', 'leader', 'readiness', 'status'];
const NAMED = ['configure', 'commits', 'restore', 'fork', 'load', 'add'] as const;

/** Redirects all nodes that this process starts. `say` gets `READY` and `RELAYED`. */
export function redirectNodes(say: (line: string) => void): void {
  const { prototype } = NodeDatabases;
  const wait = Reflect.get(prototype, 'wait');
  prototype.wait = function (status, onUsable) {
    Object.assign(this, { main: standIn(this) });
    wait.call(this, status, onUsable);
  };
  const enter = Reflect.get(prototype, 'enter');
  prototype.enter = function (node, catalog) {
    Object.defineProperty(node, 'defaultCopies', { value: 3 });
    const parts = enter.call(this, node, catalog);
    const isComplete = (): boolean => node.members.length >= NODES;
    if (node.id === 'n1') void prepare(this, isComplete).then(() => say(READY));
    return parts;
  };
  for (const method of NAMED) {
    const original = Reflect.get(prototype, method) as (...all: unknown[]) => unknown;
    Reflect.set(prototype, method, function (this: NodeDatabases, name: string, ...rest: []) {
      return original.call(this, name === MAIN && hasStandIn(this) ? STAND_IN : name, ...rest);
    });
  }
  const ask = Reflect.get(RelayLink.prototype, 'ask');
  let hasRelayed = false;
  RelayLink.prototype.ask = function (to, question, waiting) {
    if (!hasRelayed && CLIENT_ERRANDS.includes(question.head.errand.kind)) {
      hasRelayed = true;
      say(RELAYED);
    }
    return ask.call(this, to, question, waiting);
  };
}

/** Drains n1, so that no database begins there, and creates the stand-in with n3 as its leader. */
async function prepare(databases: NodeDatabases, isComplete: () => boolean): Promise<void> {
  const isUsable = (): Promise<boolean> => succeeds(databases.main.caughtUp(TIMEOUT_MS));
  while (!isComplete() || !(await isUsable())) await delay(20, null, { ref: false });
  if (hasStandIn(databases)) return;
  // A cluster that has just formed can refuse each of these steps.
  await until('the drain', async () => (await succeeds(databases.placement.drain('n1'))) || null);
  await until('the stand-in', async () => {
    await succeeds(databases.create(STAND_IN, TIMEOUT_MS));
    return hasStandIn(databases) || null;
  });
  await until('n3 to lead', async () => {
    await succeeds(databases.main.transferLeadership('n3', TIMEOUT_MS));
    await succeeds(databases.main.caughtUp(TIMEOUT_MS));
    return databases.main.leader()?.id === 'n3' || null;
  });
}

function standIn(databases: NodeDatabases): Database {
  const { main } = databases;
  let found = main;
  const call = (database: Database, method: string, all: unknown[]): unknown =>
    Reflect.apply(Reflect.get(database, method) as () => unknown, database, all);
  const find = async (): Promise<Database> => (found = await databases.find(STAND_IN));
  return new Proxy(main, {
    get(_, method: string) {
      if (!(method in main)) return undefined;
      return (...all: unknown[]): unknown => {
        if (found !== main || !hasStandIn(databases)) return call(found, method, all);
        if (!SYNCHRONOUS.includes(method)) return find().then((one) => call(one, method, all));
        void succeeds(find());
        return call(main, method, all);
      };
    },
  });
}

function hasStandIn(databases: NodeDatabases): boolean {
  return databases.knownAs(STAND_IN) !== undefined;
}

function succeeds(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}

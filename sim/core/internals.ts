import { must } from '../../src/base/pure/assert.ts';
import type { Chain } from '../../src/replication/chain/chain.ts';
import { ChainState } from '../../src/replication/chain/state.ts';
import type { Raft } from '../../src/replication/raft/raft.ts';
import { type Leader, State } from '../../src/replication/raft/state.ts';
import { Execution } from '../../src/replication/replica/execution.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';

/**
 * Returns the private state of a Raft core, so that the simulator can set limits and inject bugs.
 * Production code has no such access.
 */
export function stateOf(raft: Raft): State {
  return lastState(() => raft.status());
}

/** Returns the private state of a `Chain`, which runs chain replication on one node. */
export function chainStateOf(chain: Chain): ChainState {
  return lastChainState(() => chain.role);
}

/** Returns the private object with which a replica executes commands. */
export function executionOf(replica: Replica): Execution {
  return lastExecution(() => replica.isReady);
}

const lastState = interceptGetter(State.prototype, 'config');
const lastChainState = interceptGetter(ChainState.prototype, 'leadership');
const lastExecution = interceptGetter(Execution.prototype, 'ready');

/**
 * Lets the simulator reach an object that is stored in a private field. Replaces the getter `name`
 * of the object's class with one that records `this`. The returned function runs `ask`, which must
 * cause the getter to be read, and returns the recorded object.
 *
 * The original getter is never restored, because each change of a prototype makes V8 recompile its
 * methods.
 */
function interceptGetter<Owner extends object>(
  prototype: Owner,
  name: string,
): (ask: () => unknown) => Owner {
  const getter = must(
    Object.getOwnPropertyDescriptor(prototype, name),
    () => `Cannot intercept the getter ${name}: the class does not define it`,
  );
  const asked: { last: Owner | null } = { last: null };
  Object.defineProperty(prototype, name, {
    configurable: true,
    get(this: Owner): unknown {
      asked.last = this;
      return getter.get?.call(this);
    },
  });
  return (ask): Owner => {
    asked.last = null;
    ask();
    const { last } = asked as { readonly last: Owner | null };
    return must(last, () => `The getter ${name} was not called`);
  };
}

/** Runs `act` with the property `name` of `owner` temporarily set to `value`. */
export function withProperty<Owner extends object, Name extends keyof Owner, Result>(
  owner: Owner,
  name: Name,
  as: { readonly value: Owner[Name]; readonly act: () => Result },
): Result {
  const own = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value: as.value, configurable: true, writable: true });
  try {
    return as.act();
  } finally {
    if (own === undefined) Reflect.deleteProperty(owner, name);
    else Object.defineProperty(owner, name, own);
  }
}

/** Returns the leader-specific part of a node's Raft state, or null if the node is not leader. */
export function leaderOf({ role }: State): Leader | null {
  return role.kind === 'leader' ? role : null;
}

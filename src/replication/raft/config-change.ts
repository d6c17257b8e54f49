import type { NodeId } from '../../base/pure/ids.ts';
import type { Config, ConfigChange, ConfigStep, Departed, Member } from './config.ts';
import { isJoint } from './quorum.ts';

/** How many departed members a configuration lists. The list is part of each config entry. */
const DEPARTED_MAX = 100;

/** The next configuration after a change, or the reason why the change is invalid. */
export type ChangeOutcome =
  | { readonly ok: true; readonly config: Config }
  | { readonly ok: false; readonly text: string };

/**
 * Computes the next configuration. Adding or removing one voter is safe in one step, because the
 * old and new majorities overlap (Raft thesis 4.1). Larger changes go through a joint configuration
 * (Raft thesis 4.3), which the leader ends automatically. The change is rejected if `config` is
 * already joint.
 */
export function changeConfig(config: Config, change: ConfigChange): ChangeOutcome {
  if (isJoint(config)) return refuse('the previous membership change is still in progress');
  if (change.steps.length === 0) return refuse('the membership change is empty');
  const draft = new Draft(config);
  const seen = new Set<NodeId>();
  for (const step of change.steps) {
    const id = stepId(step);
    // Allow one step per node. Two steps could contradict each other, or remove a node and add
    // another one with the same id.
    if (seen.has(id)) return refuse(`node ${id} appears twice in the membership change`);
    seen.add(id);
    const text = draft.take(step);
    if (text !== null) return refuse(text);
  }
  const text = draft.problem();
  if (text !== null) return refuse(text);
  const moved =
    config.voters.filter((id) => !draft.voters.has(id)).length +
    [...draft.voters].filter((id) => !config.voters.includes(id)).length;
  return { ok: true, config: moved > 1 ? joint(config, draft) : draft.config() };
}

/** Returns the final configuration that follows a joint configuration. */
export function leaveJoint(config: Config): Config {
  const learners = [...config.learners, ...config.learnersNext];
  return {
    ...config,
    votersOutgoing: [],
    learners,
    learnersNext: [],
    autoLeave: false,
    members: config.members.filter(({ id }) => config.voters.includes(id) || learners.includes(id)),
  };
}

/**
 * Builds the joint configuration that leads from `config` to `draft`. Voters that are being removed
 * remain members until the joint configuration ends.
 */
function joint(config: Config, draft: Draft): Config {
  const next = draft.config();
  const { learners, members } = next;
  const outgoing = new Set(config.voters);
  const leaving = config.members.filter((member) => !members.some(({ id }) => id === member.id));
  return {
    ...next,
    votersOutgoing: config.voters,
    learners: learners.filter((id) => !outgoing.has(id)),
    learnersNext: learners.filter((id) => outgoing.has(id)),
    autoLeave: true,
    members: [...members, ...leaving.filter(({ id }) => outgoing.has(id))],
  };
}

/** A mutable configuration to which the steps of a change are applied. */
class Draft {
  readonly voters: Set<NodeId>;
  readonly #learners: Set<NodeId>;
  readonly #members: Map<NodeId, Member>;
  #departed: readonly Departed[];

  constructor(config: Config) {
    this.voters = new Set(config.voters);
    this.#learners = new Set(config.learners);
    this.#members = new Map(config.members.map((member) => [member.id, member]));
    this.#departed = config.departed ?? [];
  }

  config(): Config {
    return {
      voters: [...this.voters],
      votersOutgoing: [],
      learners: [...this.#learners],
      learnersNext: [],
      autoLeave: false,
      members: [...this.#members.values()],
      ...(this.#departed.length > 0 && { departed: this.#departed.slice(-DEPARTED_MAX) }),
    };
  }

  /**
   * Returns why this configuration is invalid, or null if it is valid. A witness votes but stores
   * no data, so at most one is allowed. With two, a majority could consist of witnesses only.
   */
  problem(): string | null {
    const members = [...this.#members.values()];
    const witnesses = members.filter(({ role }) => role === 'witness').map(({ id }) => id);
    if (witnesses.length > 1) {
      const rule = 'a cluster can have at most one witness (a voter that stores no data)';
      return `${rule}. Remove the witness ${witnesses[0]} first`;
    }
    const hasDataVoter = [...this.voters].some((id) => !witnesses.includes(id));
    return hasDataVoter ? null : 'the cluster would have no voter that stores data';
  }

  /** Applies one step. Returns an error message, or null on success. */
  take(step: ConfigStep): string | null {
    switch (step.kind) {
      case 'add-learner':
        return this.#add(step.member);
      case 'promote':
        return this.#move(step.id, { from: this.#learners, to: this.voters, name: 'learner' });
      case 'demote':
        return this.#move(step.id, { from: this.voters, to: this.#learners, name: 'voter' });
      case 'remove':
        return this.#remove(step.id);
      case 'update':
        return this.#update(step.member);
    }
  }

  #add(member: Member): string | null {
    const present = this.#members.get(member.id);
    if (present !== undefined) {
      return present.incarnation === member.incarnation
        ? `${member.id} is already a member`
        : idInUse(member.id);
    }
    this.#departed = this.#departed.filter((one) => one.incarnation !== member.incarnation);
    this.#learners.add(member.id);
    this.#members.set(member.id, member);
    return null;
  }

  #move(
    id: NodeId,
    way: { readonly from: Set<NodeId>; readonly to: Set<NodeId>; readonly name: string },
  ): string | null {
    if (!way.from.delete(id)) return `${id} is not a ${way.name}`;
    way.to.add(id);
    return null;
  }

  #remove(id: NodeId): string | null {
    const member = this.#members.get(id);
    if (member?.role === 'leaving')
      this.#departed = [...this.#departed, { id, incarnation: member.incarnation }];
    const known = this.#members.delete(id);
    const named = this.voters.delete(id) || this.#learners.delete(id);
    return known || named ? null : `${id} is not a member`;
  }

  #update(member: Member): string | null {
    const present = this.#members.get(member.id);
    if (present === undefined) return `${member.id} is not a member`;
    if (present.incarnation !== member.incarnation) {
      return idInUse(member.id);
    }
    const isKept = (present.role === 'witness') === (member.role === 'witness');
    if (!isKept && member.role !== 'leaving') {
      const problem = `${member.id} joined as ${present.role} and cannot become a ${member.role}`;
      return `${problem}. Remove the node, then add it again with the new role`;
    }
    this.#members.set(member.id, member);
    return null;
  }
}

function stepId(step: ConfigStep): NodeId {
  return step.kind === 'add-learner' || step.kind === 'update' ? step.member.id : step.id;
}

function refuse(text: string): ChangeOutcome {
  return { ok: false, text };
}

function idInUse(id: NodeId): string {
  return (
    `the node id ${id} belongs to a member that joined with another data directory. ` +
    'To reuse the id, first remove that member from the cluster'
  );
}

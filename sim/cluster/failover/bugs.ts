/** Deliberate bugs in the failover of pods. */

import type { Bug } from '../bug.ts';

const RULES = 'volume/kubernetes/failover/rules.ts';
const ROUNDS = 'volume/kubernetes/failover/failover.ts';
const REQUESTS = 'volume/kubernetes/failover/requests.ts';
const WATCHES = 'volume/kubernetes/failover/watches.ts';
const ROLL_CALL = 'cluster/control/roll-call.ts';
const REPRIEVES = 'cluster/control/reprieves.ts';
const WATCH = 'cluster/control/watch.ts';

/** The bugs, by name. */
export const FAILOVER_BUGS: Readonly<Record<string, Bug>> = {
  'failover: the pods go before the label': {
    story: 'failover/slow-labels',
    edits: [[RULES, ' && !labelled.includes(pod.machine)', '']],
  },
  'failover: a deletion has no precondition': {
    story: 'failover/dead',
    edits: [[REQUESTS, '{ uid, gracePeriodSeconds', '{ gracePeriodSeconds']],
  },
  'failover: force ignores a volume without a fence': {
    story: 'failover/dead',
    edits: [[RULES, 'if (volume === null)', 'if (true)']],
  },
  'failover: a volume without a fence prevents the deletion': {
    story: 'failover/dead',
    edits: [[RULES, 'if (pod.graceSeconds === null) return', 'if (false) return']],
  },
  'failover: a node without a majority takes all others for absent': {
    story: 'failover/dead',
    edits: [[ROUNDS, 'roll?.present ?? null', 'roll?.present ?? []']],
  },
  'failover: a pinned pod is deleted without end': {
    story: 'failover/dead',
    edits: [[REQUESTS, '[earlier.count] ?? Infinity', '[0]']],
  },
  'failover: the leader calls only holders': {
    story: 'failover/idle',
    seed: 2,
    edits: [[ROLL_CALL, 'await watch.claimsOf(id);', '']],
  },
  'failover: a false verdict repeats itself': {
    story: 'failover/starved',
    edits: [[WATCH, 'claims === null && this.reprieves.has(holder)', 'false']],
  },
  'failover: a reprieve ends with the connection': {
    story: 'failover/starved',
    edits: [[WATCH, '(isDown && !this.reprieves.has(holder))', 'isDown']],
  },
  'failover: only the leader knows a reprieve': {
    story: 'failover/starved',
    edits: [[REPRIEVES, 'of list)', 'of [])']],
  },
  'failover: a machine that has died gets a reprieve': {
    story: 'failover/dead-twice',
    edits: [[REPRIEVES, ' || clock.now() - uptimeMs > overdue.sinceMs', '']],
  },
  'failover: a volume without a pod stays lost': {
    story: 'failover/removed',
    edits: [[ROUNDS, 'this.isChosen ? this.#watches.podlessVolumes : []', '[]']],
  },
  'failover: a node without the API serves the claims': {
    story: 'failover/blind-leader',
    edits: [[ROUNDS, 'rollCall.ask({ volunteers })', 'rollCall.ask({ volunteers: true })']],
  },
  'failover: pods move to outdated machines': {
    story: 'failover/rollout',
    seed: 2,
    edits: [[RULES, '!givesWay || isNeeded', 'true']],
  },
  'failover: a node stops before its pods': {
    story: 'failover/rollout',
    edits: [[RULES, 'ownPods.every(stays)', 'true']],
  },
  'failover: a dead mount keeps its pod': {
    story: 'failover/dead-mounts',
    edits: [[RULES, "if (pod.mount === 'dead')", 'if (false)']],
  },
  'failover: the mount of a removed pod keeps waiting': {
    story: 'failover/waiting',
    edits: [[WATCHES, 'this.#goneUids.includes(uid)', 'false']],
  },
  'failover: under a dead kubelet, a deleted pod keeps its volume': {
    story: 'failover/dead-kubelet',
    edits: [[WATCHES, 'targets.revoke(podUid);', '']],
  },
  'failover: under a dead kubelet, outdated machines give way for ever': {
    story: 'failover/dead-kubelet',
    edits: [[ROUNDS, ' && now < since + EVACUATION_MS', '']],
  },
  'failover: a node that is behind takes pods': {
    story: 'failover/behind',
    edits: [[ROUNDS, '!isCaughtUp && isSpare', 'false']],
  },
};

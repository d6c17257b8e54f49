/**
 * The names of the coverage counters. Each counts one kind of event. If a counter stays at zero in
 * all simulations, that event has not been tested.
 */
export const COUNTERS = [
  'elections',
  'preVotesRefused',
  'votesRefused',
  'conflictsTruncated',
  'compactions',
  'snapshotsSent',
  'snapshotsInstalled',
  'jointConfigurations',
  'learnersPromoted',
  'removals',
  'transfers',
  'transfersAborted',
  'processCrashes',
  'powerLosses',
  'tornTails',
  'damagedTails',
  'recoveringStarts',
  'recoveringExits',
  'refusedStarts',
  'refusedIdentities',
  'diskFailures',
  'diskFullRefusals',
  'diskFullTransfers',
  'leaseReads',
  'followerReads',
  'strongReads',
  'staleReads',
  'staleReadsRefused',
  'writesForwarded',
  'unknownOutcomes',
  'superseded',
  'transactionsOverRequests',
  'repeatedWrites',
  'longCommands',
  'commandsTogether',
  'pagesDamaged',
  'damagesFound',
  'damagesRepaired',
  'damagedReadsRefused',
  'verifications',
  'verificationsPartial',
  'groupsAsleep',
  'quietLeaders',
  'quietFollowers',
  'witnessTransfers',
  'versionQueries',
  'removalsAcknowledged',
] as const;

/**
 * Events that are counted only in simulations that run real SQLite. The other simulations use a
 * simplified state machine, which cannot recognize a write that a client sends twice.
 */
export const SQLITE_ONLY: ReadonlySet<Counter> = new Set<Counter>(['repeatedWrites']);

/** Events that occur only with chain replication. */
export const CHAIN_ONLY: readonly Counter[] = ['versionQueries', 'removalsAcknowledged'];
/** Events that occur only with Raft. */
export const RAFT_ONLY: readonly Counter[] = ['groupsAsleep', 'witnessTransfers'];

/** The name of a counter. */
export type Counter = (typeof COUNTERS)[number];

/** How often each counted event occurred. */
export type Coverage = { [name in Counter]: number };

/** Returns a coverage record with all counters at zero. */
export function noCoverage(): Coverage {
  return Object.fromEntries(COUNTERS.map((name) => [name, 0])) as Coverage;
}

/** Adds `more` to `sum`. */
export function addCoverage(sum: Coverage, more: Coverage): void {
  for (const name of COUNTERS) sum[name] += more[name];
}

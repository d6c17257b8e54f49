/** Compares a recovered copy with the application's record, and with what the command printed. */

import type { TrialFork } from './cluster.ts';
import type { SurvivorCopy } from './copier.ts';
import type { PrintedPlanEntry, RecoveredCopy, RecoveredVolume, StartedCopy } from './recovery.ts';
import { type ApplicationStep, SHOP, SHOP_DATABASES } from './states.ts';

/** The wrong results, the worst first. A copy gets the first that applies. */
export const WRONG_VERDICTS = [
  'never starts',
  'mixed, silent',
  'mixed, reported',
  'refused',
  'older',
  'differs from plan',
  'false report',
] as const;

/** A copy's result, and the reason for it. */
export interface CopyVerdict {
  readonly kind: 'right' | 'pin gave way' | (typeof WRONG_VERDICTS)[number];
  readonly reason: string;
}

/** What a copy is compared with. */
export type CopyFacts = Pick<
  SurvivorCopy,
  'takenMs' | 'caughtUpStep' | 'caughtUpForks' | 'forks' | 'hasPinGivenWay'
> & { readonly steps: readonly ApplicationStep[] };

/** What a recovered node has and says of one volume. */
interface VolumeClaims {
  readonly name: string;
  readonly found: RecoveredVolume | undefined;
  readonly hasPlan: boolean;
  readonly planned: PrintedPlanEntry | undefined;
  readonly losses: readonly string[];
}

const RIGHT: CopyVerdict = { kind: 'right', reason: '' };

/** Stamps and the record come from one clock, but are rounded apart. */
const CLOCK_MS = 5;

const FORK_NAME = /\bfork\d+/;

/** The warnings that a volume is not whole. */
const DOUBT = /no whole moment|of different times/;

const WHOLE_OUTCOMES = new Set<string | undefined>(['continues', 'goes back', 'from archive']);

/** Judges a copy. A pin that gave way excuses a lost state, but only if the command says so. */
export function verdictOn(result: RecoveredCopy, facts: CopyFacts): CopyVerdict {
  if (result.kind === 'refused' && facts.hasPinGivenWay) return { ...result, kind: 'pin gave way' };
  if (result.kind !== 'started') return result;
  const known = [SHOP, ...facts.forks.map(({ name }) => name)];
  const verdicts: CopyVerdict[] = [
    judgeShop(result, facts),
    ...facts.forks.map((fork) => judgeFork(claimsOn(fork.name, result), fork, facts)),
    ...Object.keys(result.volumes)
      .filter((name) => !known.includes(name))
      .map((name) => ({ kind: 'older', reason: `The dropped volume ${name} is back` }) as const),
  ];
  const worst = worstOf(verdicts);
  return worst.kind === 'right' && facts.hasPinGivenWay
    ? { ...worst, kind: 'pin gave way' }
    : worst;
}

function claimsOn(name: string, { printed, volumes, losses }: StartedCopy): VolumeClaims {
  return {
    name,
    found: volumes[name],
    hasPlan: printed.plan !== undefined,
    planned: printed.plan?.find((entry) => entry.kind === 'volume' && entry.name === name),
    losses: losses.filter((loss) => (FORK_NAME.exec(loss)?.[0] ?? SHOP) === name),
  };
}

function judgeShop(result: StartedCopy, facts: CopyFacts): CopyVerdict {
  const claims = claimsOn(SHOP, result);
  const { found, planned, hasPlan } = claims;
  const { steps, takenMs, caughtUpStep, hasPinGivenWay } = facts;
  const isGivenUp = hasPlan && planned !== undefined && !WHOLE_OUTCOMES.has(planned.outcome);
  if (isGivenUp && hasPinGivenWay) return judgeReport(claims, { hasLost: true });
  if (found === undefined || found.kind === 'unfinished' || planned?.outcome === 'left out')
    return verdict('older', claims, 'is gone');
  // A restore brings a state back, so several steps can have it.
  const matching = [...steps.entries()].filter(
    ([, { state, beganMs }]) =>
      found.kind === 'read' && state === found.state && beganMs <= takenMs,
  );
  if (matching.length === 0) return mixed(claims);
  const recent = matching.filter(([step]) => step >= caughtUpStep || hasPinGivenWay);
  if (recent.length === 0)
    return verdict('older', claims, `is at step ${matching.at(-1)?.[0]}, not ${caughtUpStep}`);
  const verdicts = recent.map(([step, { beganMs }]) => {
    // Each commit of this state has a stamp from before the end of the next durable step.
    const endedMs = steps.slice(step + 1).find(({ isDurable }) => isDurable)?.endedMs ?? Infinity;
    return judgeMoment(claims, result, { fromMs: beganMs - CLOCK_MS, toMs: endedMs + CLOCK_MS });
  });
  return verdicts.find(({ kind }) => kind === 'right') ?? worstOf(verdicts);
}

/** Judges the plan and the report of a whole volume, whose last commit lies in a known period. */
function judgeMoment(
  claims: VolumeClaims,
  { printed }: StartedCopy,
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
): CopyVerdict {
  const { hasPlan, planned } = claims;
  const later = printed.databases.find(
    ({ name, time }) => SHOP_DATABASES.includes(String(name)) && Date.parse(String(time)) > toMs,
  );
  if (hasPlan) {
    if (!WHOLE_OUTCOMES.has(planned?.outcome))
      return verdict('differs from plan', claims, 'is whole');
    const timeMs = Date.parse(String(planned?.time));
    if (!(timeMs >= fromMs && timeMs <= toMs)) {
      const period = `from ${fromMs - timeMs} to ${toMs - timeMs} ms after the planned time`;
      return verdict('differs from plan', claims, `has a state of ${period}`);
    }
    if (planned?.outcome === 'continues' && later !== undefined)
      return verdict('differs from plan', claims, `lacks ${later.name}'s write of ${later.time}`);
  }
  return judgeWholeReport(claims, { hasLost: later !== undefined });
}

function judgeFork(claims: VolumeClaims, fork: TrialFork, facts: CopyFacts): CopyVerdict {
  const { found, planned, hasPlan } = claims;
  const isPlanned = WHOLE_OUTCOMES.has(planned?.outcome);
  const isLeftOut = planned?.outcome === 'left out';
  if (found === undefined || found.kind === 'unfinished' || isLeftOut) {
    if (facts.caughtUpForks.includes(fork.name) && !facts.hasPinGivenWay)
      return verdict('older', claims, 'is gone');
    if (isPlanned && found === undefined) return verdict('differs from plan', claims, 'is gone');
    return isLeftOut && found?.kind !== 'unfinished'
      ? judgeReport(claims, { hasLost: true })
      : RIGHT;
  }
  if (found.kind !== 'read' || found.state !== fork.state) return mixed(claims);
  if (hasPlan && !isPlanned) return verdict('differs from plan', claims, 'is whole');
  return judgeWholeReport(claims, { hasLost: false });
}

/** `hasLost` is true if a loss is evident from outside. Other losses are known from the plan. */
function judgeWholeReport(claims: VolumeClaims, { hasLost }: { hasLost: boolean }): CopyVerdict {
  const { planned, losses } = claims;
  if (losses.some((loss) => DOUBT.test(loss))) return verdict('false report', claims, 'is whole');
  if (hasLost || planned?.outcome === 'goes back') return judgeReport(claims, { hasLost: true });
  return planned?.outcome === 'continues' ? judgeReport(claims, { hasLost: false }) : RIGHT;
}

function judgeReport(claims: VolumeClaims, { hasLost }: { hasLost: boolean }): CopyVerdict {
  if (hasLost === claims.losses.length > 0) return RIGHT;
  return verdict('false report', claims, hasLost ? 'has lost data' : 'has lost nothing');
}

function mixed(claims: VolumeClaims): CopyVerdict {
  const { found, losses } = claims;
  const isReported = losses.some((loss) => DOUBT.test(loss));
  const kind = isReported ? 'mixed, reported' : 'mixed, silent';
  return verdict(kind, claims, `has ${JSON.stringify(found)}`);
}

function verdict(kind: CopyVerdict['kind'], claims: VolumeClaims, text: string): CopyVerdict {
  const { name, planned, losses } = claims;
  const plan = planned === undefined ? 'none' : `${planned.outcome}, ${planned.time}`;
  return { kind, reason: `${name} ${text}. Plan: ${plan}. Losses: ${losses.join('; ') || 'none'}` };
}

function worstOf(verdicts: readonly CopyVerdict[]): CopyVerdict {
  const wrong = WRONG_VERDICTS.flatMap((kind) => verdicts.filter((one) => one.kind === kind));
  return wrong[0] ?? RIGHT;
}

/**
 * Says which name each volume and database has after a recovery. Two pasts can give one name to
 * different things, and both must stay. Nothing here does I/O.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type {
  ArchiveChoice,
  Comparison,
  OwnSubject,
  Side,
  Subject,
} from '../../cluster/databases/recovery-plan.ts';
import { VOLUME_NAME_LENGTH_MAX } from '../../volume/core/volume-name.ts';

/** The name of a database after a recovery. */
export interface PlannedName {
  readonly name: string;
  /** It differs from `name` if a database of the other side keeps that name. */
  readonly wanted: string;
  /** The side that has given it the name `wanted`. */
  readonly side: Side;
}

const OTHER_PAST = '-other-past';

/**
 * Returns a different name for each database that stays, by the lineage of its subject or choice.
 * A name that two of them want goes to the side that gives the names.
 */
export function namesAfter(
  own: readonly OwnSubject[],
  comparison: Comparison,
): Map<GroupId, PlannedName> {
  const { newer, choices, catalog } = comparison;
  const names = wantedNames(own, comparison);
  const winner = catalog === 'archive' ? 'archive' : 'node';
  const kept = new Set(names.values().flatMap(({ name, side }) => (side === winner ? [name] : [])));
  const used = new Set([
    ...[...own, ...newer].map(({ name }) => name),
    ...choices.map(({ otherPast }) => otherPast),
  ]);
  for (const [lineage, planned] of names) {
    if (planned.side === winner || !kept.has(planned.name)) continue;
    const name = takeOtherName({ kind: 'database', name: planned.name }, used);
    names.set(lineage, { ...planned, name });
  }
  return names;
}

/**
 * A subject that stays in spite of the archive's drop keeps its name. What the archive has made
 * under that name is then its other past, so the two choices become one.
 */
export function withNamesakesPaired(
  choices: readonly ArchiveChoice[],
  own: readonly OwnSubject[],
): ArchiveChoice[] {
  const names = new Map(own.map(({ lineage, name }) => [lineage, name]));
  const paired = new Map(choices.map((choice) => [choice.lineage, choice]));
  for (const { kind, lineage, change, source, otherPast } of choices) {
    if (change !== 'drop' || source === 'archive') continue;
    const made = choices.find(
      (one) => one.kind === kind && one.name === names.get(lineage) && !names.has(one.lineage),
    );
    if (made === undefined) continue;
    paired.delete(made.lineage);
    paired.set(lineage, { ...made, lineage, source, otherPast });
  }
  return [...paired.values()];
}

/** Returns a name for the other past of a subject, and adds its database to `used`. */
export function takeOtherName(
  { kind, name }: Pick<Subject, 'kind' | 'name'>,
  used: Set<string | null>,
): string {
  for (let number = 1; ; number++) {
    const suffix = number === 1 ? OTHER_PAST : `${OTHER_PAST}-${number}`;
    const free = name.slice(0, VOLUME_NAME_LENGTH_MAX - suffix.length).toWellFormed() + suffix;
    const database = kind === 'volume' ? metadataDatabaseOf(free) : free;
    if (used.has(database)) continue;
    used.add(database);
    return free;
  }
}

function wantedNames(
  own: readonly OwnSubject[],
  { newer, choices, catalog }: Comparison,
): Map<GroupId, PlannedName> {
  const names = new Map<GroupId, PlannedName>();
  const want = (lineage: GroupId, name: string, side: Side): void =>
    void names.set(lineage, { name, wanted: name, side });
  for (const { kind, lineage, name } of own) if (kind === 'database') want(lineage, name, 'node');
  if (catalog === 'archive')
    for (const { kind, lineage, name } of newer)
      if (kind !== 'drop' && names.has(lineage)) want(lineage, name, 'archive');
  for (const { kind, lineage, name, change, source } of choices) {
    if (kind !== 'database' || source !== 'archive') continue;
    if (change === 'drop') names.delete(lineage);
    else if (!names.has(lineage)) want(lineage, name, 'archive');
  }
  return names;
}

/**
 * What damage costs each database of a cluster's restore. An application would start on a database
 * that is earlier, missing or empty, so such a loss needs `--restore-earlier`.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { momentText } from '../../database/history/moment.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { MAIN } from '../catalog/names.ts';
import type { Choice } from './choose.ts';
import { damageOf } from './reader.ts';
import { DAMAGE_HELP } from './restore-losses.ts';
import type { ArchiveSource } from './restore.ts';
import { rebuildExactly, salvage, type Salvaged } from './salvage.ts';

/** The state that a database can get, if any, and how that differs from the chosen one. */
interface IntactState {
  readonly state: Salvaged | null;
  readonly loss: string | null;
}

/** A database of a volume gets no earlier state, because that would not fit the other files. */
export async function rebuildIntact(
  source: ArchiveSource,
  name: string,
  choice: Choice,
): Promise<IntactState> {
  const rebuild = choice.archived.settings.volume === undefined ? salvage : rebuildExactly;
  const state = await rebuild(source, choice).catch(damageOf);
  if (typeof state === 'string') {
    const outcome = name === MAIN ? 'empty' : 'left out';
    return { state: null, loss: `The database ${name} is ${outcome}, because ${state}` };
  }
  if (state.damage === null) return { state, loss: null };
  const time = momentText(state.point);
  return { state, loss: `The database ${name} is as of ${time}, because ${state.damage}` };
}

/** Whether it is a SQLite file of a volume. If that is left out, opening it fails. */
export function isVolumeFile({ archived: { settings } }: Choice): boolean {
  return settings.volume !== undefined && metadataVolumeOf(settings) === null;
}

/** Rebuilds `unread`, so that one error can name their losses as well as the `known` ones. */
export async function refusalOfLosses(
  source: ArchiveSource,
  known: readonly string[],
  unread: Iterable<readonly [string, Choice]>,
): Promise<QuorliteError> {
  const losses = [...known];
  for (const [name, choice] of unread) {
    const { state, loss } = await rebuildIntact(source, name, choice);
    state?.pages[Symbol.dispose]();
    if (loss !== null) losses.push(loss);
  }
  const sentences = [
    'the archive is damaged. Going on would have this result:',
    ...losses.map((loss) => `${loss}.`),
    'Put the objects back, and start again. To accept this result and get all the rest, ' +
      `add --restore-earlier. ${DAMAGE_HELP}`,
  ];
  return new QuorliteError('corrupt', sentences.join(' '));
}

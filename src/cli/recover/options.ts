import type { Preference, Side } from '../../cluster/databases/recovery-plan.ts';
import { nodeDataOption } from '../machine/installed.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, optional, type OptionTable, shared } from '../options/table.ts';
import { choiceList, flag, secret, text, ValueError, type ValueType } from '../options/value.ts';

/** Options of `quorlite recover`. `data` is the absolute path of the data directory. */
export interface RecoverOptions extends Omit<AccessOptions, 'url'> {
  readonly data: string;
  readonly archive: string | null;
  readonly archiveKey: string | null;
  readonly prefer: Preference | null;
  readonly acceptLoss: boolean;
  readonly separate: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly json: boolean;
}

/** `recover` finds the addresses of the other members in the data directory. */
const { url: _url, ...loginOptions } = accessOptions;

/** Option definitions for `recover`. */
export const recoverOptions: OptionTable<RecoverOptions> = {
  data: nodeDataOption,
  archive: shared(
    optional(text('url'), {
      about:
        "the cluster's archive, to compare with the node (default: its last one, if a directory)",
    }),
  ),
  archiveKey: shared(optional(secret('key'), { about: 'the key, if the archive is encrypted' })),
  prefer: optional(preference(), {
    about:
      'if the node and the archive have diverged, whose data to take: node or archive, ' +
      'and NAME=node or NAME=archive for one volume or database',
  }),
  acceptLoss: option(flag(), {
    about:
      "use only this node's data, although the archive or another node has more, " +
      'and keep using volumes that have no consistent state',
    default: 'false',
  }),
  separate: option(flag(), {
    about: "make a separate cluster of a clone, without the original's archive, backups and sinks",
    default: 'false',
  }),
  dryRun: option(flag(), {
    about: 'only show what is left, and what a recovery would do',
    default: 'false',
  }),
  yes: option(flag(), {
    about: 'rebuild the cluster from this node without asking for confirmation',
    default: 'false',
  }),
  json: option(flag(), {
    about: 'print JSON and do not prompt; the cluster is rebuilt only if you also give --yes',
    default: 'false',
  }),
  ...loginOptions,
};

function preference(): ValueType<Preference> {
  const list = choiceList('source');
  return {
    ...list,
    parse(value) {
      let all: Side | null = null;
      const byName: [string, Side][] = [];
      for (const item of list.parse(value)) {
        const [, name, side] = /^(?:(.+)=)?(node|archive)$/.exec(item) ?? [];
        if (side !== 'node' && side !== 'archive')
          throw new ValueError(
            `${JSON.stringify(item)} is not node, archive, NAME=node or NAME=archive`,
          );
        if (byName.some(([other, otherSide]) => other === name && otherSide !== side))
          throw new ValueError(
            `${JSON.stringify(name)} has both node and archive. Give only one of them`,
          );
        if (name !== undefined) byName.push([name, side]);
        else if (all === null) all = side;
        else throw new ValueError('give either node or archive, and a name with any other choice');
      }
      return { all, byName };
    },
  };
}

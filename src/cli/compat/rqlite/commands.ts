import { createReadStream } from 'node:fs';

import { ROW_MODES, type RowMode } from '../../options.ts';
import { COMMANDS } from '../../shell/commands/all.ts';
import {
  choose,
  type DotCommand,
  refusal,
  type Shell,
  joinArguments,
} from '../../shell/commands/command.ts';
import { saveTo } from '../../shell/commands/files.ts';
import { VISIBLE } from '../../shell/commands/schema.ts';
import { outline } from '../../shell/outline.ts';
import { formatRows } from '../../shell/rows.ts';
import { runLines } from './lines.ts';

/** Replacements for those of our shell commands that behave differently in rqlite's shell. */
const OWN: Readonly<Record<string, Omit<DotCommand, 'name'>>> = {
  '.tables': {
    usage: '',
    about: 'Show the names of tables',
    run: show(`SELECT name FROM sqlite_schema WHERE type = 'table' AND ${VISIBLE} ORDER BY name`),
  },
  '.indexes': {
    usage: '',
    about: 'Show the CREATE statements of all indexes',
    run: show(`SELECT sql FROM sqlite_schema WHERE type = 'index' AND ${VISIBLE}`),
  },
  '.schema': {
    usage: '',
    about: 'Show all CREATE statements',
    run: show(`SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL AND ${VISIBLE} ORDER BY rowid`),
  },
  '.nodes': {
    usage: '[all]',
    about: 'Show the voting nodes, or all nodes',
    run: async ({ session, client }, [which]) => {
      const target = which === undefined ? '/nodes' : '/nodes?nonvoters';
      session.write(outline(await client.port.administration.get(target)));
    },
  },
  '.read': {
    usage: 'FILE',
    about: 'Run each line of FILE as a statement',
    run: (shell, args) => {
      const file = joinArguments(args, '.read', 'a file');
      return runLines(shell, createReadStream(file, { encoding: 'utf8' }));
    },
  },
  '.leader': { usage: '', about: 'Show the leader', run: showLeader },
  '.dump': {
    usage: 'FILE [TABLE,TABLE…]',
    about: 'Save the database, or some tables, as SQL',
    run: async (shell, [file, ...tables]) => {
      if (file === undefined) throw refusal('please specify an output file for the SQL text');
      const chosen = tables.flatMap((names) => names.split(',')).filter((name) => name !== '');
      await saveTo(shell, { format: 'sql', tables: chosen }, file);
      shell.session.write('SQL text file written successfully\n');
    },
  },
  '.mode': {
    usage: '[column|csv|json|line|…]',
    about: 'Show or set how rows are printed',
    words: ROW_MODES,
    run: ({ session }, [word]) => {
      // rqlite's `column` mode draws borders, like our `table` mode.
      const named = (mode: RowMode): string => (mode === 'table' ? 'column' : mode);
      if (word === undefined) session.write(`${named(session.format.mode)}\n`);
      else {
        const mode = choose('.mode', word, ROW_MODES);
        session.format = { ...session.format, mode: mode === 'column' ? 'table' : mode };
      }
    },
  },
};

/** The shell's dot commands, with the rqlite-compatible overrides applied. */
export const RQLITE_COMMANDS: readonly DotCommand[] = COMMANDS.map((command) => ({
  ...command,
  ...OWN[command.name],
}));

function show(sql: string): DotCommand['run'] {
  return async ({ session }) => {
    session.write(formatRows(await session.rowsOf(sql), session.format));
  };
}

async function showLeader({ session, client }: Shell): Promise<void> {
  const nodes = (await client.port.administration.get('/nodes')) as Readonly<
    Record<string, { readonly leader: boolean }>
  >;
  const leader = Object.entries(nodes).find(([, node]) => node.leader);
  if (leader === undefined) throw refusal('no leader found');
  session.write(outline(Object.fromEntries([leader])));
}

import { READ_LEVELS } from '../../../base/pure/read-level.ts';
import { FORMULAS, ROW_MODES } from '../../options.ts';
import { duration, durationText, ValueError } from '../../options/value.ts';
import { type RowFormat, SEPARATORS } from '../row-format.ts';
import type { Session, Switches } from '../session.ts';
import { choose, type DotCommand, refusal, type Shell, joinArguments } from './command.ts';

const ON_OFF = ['on', 'off'] as const;
const TIMEOUT = duration({ min: '100ms', max: '1h' });

/** A setting, as `.show` prints it. */
interface Setting {
  readonly name: string;
  readonly show: (session: Session) => string;
}

const SETTINGS: readonly Setting[] = [
  ...(['bail', 'changes', 'echo', 'eqp', 'timer'] as const).map((name) => ({
    name,
    show: ({ is }: Session) => onOff(is[name]),
  })),
  { name: 'blobarray', show: ({ format }) => onOff(format.blobArrays) },
  { name: 'consistency', show: ({ level }) => level },
  {
    name: 'headers',
    show: ({ format: { headers } }) => (headers === null ? 'auto' : onOff(headers)),
  },
  { name: 'mode', show: ({ format }) => format.mode },
  { name: 'nullvalue', show: ({ format }) => JSON.stringify(format.nullText ?? 'auto') },
  { name: 'output', show: ({ output }) => output.file ?? 'stdout' },
  { name: 'timeout', show: ({ timeoutMs }) => durationText(timeoutMs) },
  { name: 'width', show: ({ format }) => format.widths.join(' ') || 'auto' },
];

/** Commands that control the output and settings of a session. */
export const DISPLAY_COMMANDS: readonly DotCommand[] = [
  toggle('bail', 'Show or set whether a script stops at its first error'),
  toggle('changes', 'Show or set whether the last insert ID is shown after writes'),
  toggle('echo', 'Show or set whether statements are shown before they run'),
  toggle('eqp', 'Show or set whether the query plan of each statement is shown'),
  toggle('timer', 'Show or set whether the duration of each request is shown'),
  {
    ...switchOf('.blobarray', 'Show or set whether BLOBs are shown as arrays of bytes'),
    run: ({ session }, [word]) => {
      if (word === undefined) session.write(`${onOff(session.format.blobArrays)}\n`);
      else change(session, { blobArrays: choose('.blobarray', word, ON_OFF) === 'on' });
    },
  },
  {
    ...switchOf('.headers', 'Set whether column names are shown; with auto, this depends on .mode'),
    usage: 'on|off|auto',
    run: ({ session }, [word]) => {
      const chosen = choose('.headers', word, [...ON_OFF, 'auto']);
      change(session, { headers: chosen === 'auto' ? null : chosen === 'on' });
    },
  },
  {
    name: '.consistency',
    usage: `[${READ_LEVELS.join('|')}]`,
    about: 'Show or set the read consistency level',
    words: READ_LEVELS,
    run: ({ session }, [word]) => {
      if (word === undefined) session.write(`${session.level}\n`);
      else session.level = choose('.consistency', word, READ_LEVELS);
    },
  },
  {
    name: '.level',
    usage: `[${READ_LEVELS.join('|')}]`,
    about: 'Like .consistency, but always print the level',
    words: READ_LEVELS,
    run: ({ session }, [word = session.level]) => {
      session.level = choose('.level', word, READ_LEVELS);
      session.write(`level ${session.level}\n`);
    },
  },
  {
    name: '.mode',
    usage: '[MODE]',
    about: `Show or set the row format: ${ROW_MODES.join(', ')}; insert mode takes a table name`,
    words: ROW_MODES,
    run: ({ session }, [word, table]) => {
      if (word === undefined) session.write(`${session.format.mode}\n`);
      else {
        const mode = choose('.mode', word, ROW_MODES);
        const separator = mode in SEPARATORS ? null : session.format.separator;
        change(session, { mode, separator, ...(table && { table }) });
      }
    },
  },
  {
    name: '.separator',
    usage: 'TEXT',
    about: 'Set the separator of .import and of the modes csv, list and tabs; \\t is a tab',
    run: ({ session }, _args, { line }) => {
      // The usual rules for arguments would drop a semicolon and a backslash.
      const [, double, single, bare] = /^\S+\s+(?:"(.+?)";?|'(.+?)';?|(\S+))\s*$/.exec(line) ?? [];
      const text = double ?? single ?? bare;
      if (text === undefined) throw refusal('Cannot run .separator: specify one separator');
      change(session, { separator: text.replaceAll('\\t', '\t') });
    },
  },
  {
    name: '.formulas',
    usage: FORMULAS.join('|'),
    about: 'Set how CSV output treats text that a spreadsheet would run as a formula',
    words: FORMULAS,
    run: ({ session }, [word]) => {
      change(session, { formulas: choose('.formulas', word, FORMULAS) });
    },
  },
  {
    name: '.nullvalue',
    usage: '[TEXT]',
    about: 'Print NULL as TEXT; without TEXT, restore the default',
    run: ({ session }, [text = null]) => {
      change(session, { nullText: text });
    },
  },
  {
    name: '.width',
    usage: '[NUMBER…]',
    about: 'Set column widths; 0 fits the content, and a negative width aligns right',
    run: ({ session }, args) => {
      const widths = args.map(Number);
      if (!widths.every((width) => Number.isInteger(width) && Math.abs(width) <= 10_000)) {
        throw refusal('Cannot run .width: the widths must be whole numbers from -10000 to 10000');
      }
      change(session, { widths });
    },
  },
  {
    name: '.timeout',
    usage: '[DURATION]',
    about: 'Show or set how long a request may take, such as 5m',
    run: setTimeLimit,
  },
  {
    name: '.output',
    usage: '[FILE]',
    about: 'Send further output to FILE, or back to the terminal if FILE is omitted',
    run: sendTo(false),
  },
  { name: '.once', usage: 'FILE', about: 'Send the next result to FILE', run: sendTo(true) },
  {
    name: '.print',
    usage: 'TEXT',
    about: 'Show TEXT',
    run: ({ session }, args) => {
      session.write(`${args.join(' ')}\n`);
    },
  },
  {
    name: '.show',
    usage: '',
    about: 'Show all settings',
    run: ({ session }) => {
      const width = Math.max(...SETTINGS.map(({ name }) => name.length));
      const lines = SETTINGS.map(({ name, show }) => `${name.padStart(width)}: ${show(session)}\n`);
      session.write(lines.join(''));
    },
  },
];

function switchOf(name: string, about: string): Omit<DotCommand, 'run'> {
  return { name, usage: '[on|off]', about, words: ON_OFF };
}

function toggle(name: keyof Switches, about: string): DotCommand {
  return {
    ...switchOf(`.${name}`, about),
    run: ({ session }, [word]) => {
      if (word === undefined) session.write(`${onOff(session.is[name])}\n`);
      else session.is[name] = choose(`.${name}`, word, ON_OFF) === 'on';
    },
  };
}

function onOff(isOn: boolean): string {
  return isOn ? 'on' : 'off';
}

/** Changes how rows are printed. */
function change(session: Session, changes: Partial<RowFormat>): void {
  session.format = { ...session.format, ...changes };
}

function setTimeLimit({ session }: Shell, [text]: readonly string[]): void {
  if (text === undefined) {
    session.write(`${durationText(session.timeoutMs)}\n`);
    return;
  }
  try {
    session.timeoutMs = TIMEOUT.parse(text);
  } catch (error) {
    throw error instanceof ValueError ? refusal(`Cannot run .timeout: ${error.message}`) : error;
  }
}

function sendTo(isOnce: boolean): DotCommand['run'] {
  return ({ session }, args) => {
    if (args.length === 0 && isOnce) joinArguments(args, '.once', 'a file');
    const file = args.join(' ');
    if (file.startsWith('|')) throw refusal('Cannot send output to a program: name a file');
    session.output.open(file === '' || file === 'stdout' ? null : file, isOnce);
  };
}

import { DETECT, type ImportOptions } from '../../programs/import/terms.ts';
import { option, optional, type OptionTable } from '../options/table.ts';
import { count, flag, oneOf, text } from '../options/value.ts';

/** The flags that `quorlite import` and the shell's `.import` share. */
export interface FileFlags {
  readonly format: 'csv' | 'json' | null;
  readonly separator: string | null;
  readonly encoding: string | null;
  readonly skip: number | null;
  readonly header: 'yes' | 'no' | null;
  readonly decimal: 'point' | 'comma' | null;
  readonly text: boolean;
  readonly exact: boolean;
  readonly fill: boolean;
  readonly fromRow: number;
}

const group = 'Reading the file (detected by default):';
const max = Number.MAX_SAFE_INTEGER;

/** Option definitions for `FileFlags`. */
export const fileFlags: OptionTable<FileFlags> = {
  format: optional(oneOf(['csv', 'json']), { group, about: 'json is JSON Lines or an array' }),
  separator: optional(text('text'), { group, about: 'field separator, such as ";" or tab' }),
  encoding: optional(text('name'), { group, about: 'such as windows-1250 or shift_jis' }),
  skip: optional(
    { ...count({ min: 0, max }), limit: '' },
    { group, about: 'records to skip at the start, not counting empty lines' },
  ),
  header: optional(oneOf(['yes', 'no']), { group, about: 'whether a record names the columns' }),
  decimal: optional(oneOf(['point', 'comma']), { group, about: 'decimal mark of numbers' }),
  text: option(flag(), { about: 'infer no types: send each CSV field as it is', default: 'false' }),
  exact: option(flag(), {
    about: 'guess nothing: the file is an export of quorlite',
    default: 'false',
  }),
  fill: option(flag(), { about: 'accept CSV rows that lack their last fields', default: 'false' }),
  fromRow: option(
    { ...count({ min: 1, max }), limit: '' },
    { about: 'first row to insert, to continue an import that failed', default: '1' },
  ),
};

/** Converts the flags. */
export function importOptionsOf(flags: FileFlags): ImportOptions {
  const { format, separator, encoding, skip, header, decimal, fill, fromRow } = flags;
  return {
    ...DETECT,
    format,
    separator,
    encoding,
    skip,
    header: header === null ? null : header === 'yes',
    decimal: decimal && (decimal === 'point' ? '.' : ','),
    isText: flags.text,
    isExact: flags.exact,
    fill,
    fromRow,
  };
}

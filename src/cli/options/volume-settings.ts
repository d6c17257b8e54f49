/** Derives options of commands from the table of a volume's settings. */

import type { SettingType } from '../../sqlite/request/volume-setting-types.ts';
import {
  RUN_SETTING_ROWS,
  type RunSettings,
  SETTING_ROWS,
  type VolumeSetting,
} from '../../sqlite/request/volume-settings.ts';
import { option, optional, type OptionTable } from './table.ts';
import { oneOf, size, text, textList, type ValueType } from './value.ts';

/** The settings as `run` takes them. A list that was not given is empty, and another is null. */
export type RunSettingOptions = {
  readonly [Name in keyof RunSettings]: RunSettings[Name] extends readonly string[]
    ? RunSettings[Name]
    : RunSettings[Name] | null;
};

/** The settings as `dev` takes them. Null leaves one to the nodes. */
export type DevSettings = { readonly [Name in keyof RunSettings]: RunSettings[Name] | null };

const group = 'Application:';

/** The options of `volume create`, `set` and `fork`. Read their values with `givenSettings`. */
export const storedSettingOptions: OptionTable<object> = Object.fromEntries(
  SETTING_ROWS.map((row) => [optionNameOf(row), optional(valueTypeOf(row.type), row)]),
);

/** The options of `run`. */
export const runSettingOptions = Object.fromEntries(
  RUN_SETTING_ROWS.map(({ name, type, aboutInRun: about }) => [
    name,
    Array.isArray(type.default)
      ? option(valueTypeOf(type), { group, about, default: '' })
      : optional(valueTypeOf(type), { group, about }),
  ]),
) as OptionTable<RunSettingOptions>;

/** The options of `dev`. They have no defaults, which would override its `--options`. */
export const devSettingOptions = Object.fromEntries(
  RUN_SETTING_ROWS.map(({ name, type, aboutInRun: about }) => [
    name,
    optional(valueTypeOf(type), { group, about }),
  ]),
) as OptionTable<DevSettings>;

/** Returns the settings that a command other than `run` was given, with their options' values. */
export function givenSettings(options: object): [row: VolumeSetting, value: unknown][] {
  const values = new Map<string, unknown>(Object.entries(options));
  return SETTING_ROWS.flatMap((row) => {
    const value = values.get(optionNameOf(row)) ?? null;
    return value === null ? [] : [[row, value]];
  });
}

function optionNameOf({ flag }: VolumeSetting): string {
  return flag.replaceAll(/-./g, (pair) => pair.slice(1).toUpperCase());
}

function valueTypeOf(type: SettingType<unknown>): ValueType<unknown> {
  switch (type.kind) {
    case 'choice':
      return oneOf(type.choices);
    case 'patterns':
    case 'mount patterns':
      return textList('pattern');
    case 'size':
      return size({ min: '0', max: '64TiB' });
    case 'owner':
      return text('user[:group]');
    case 'version':
      return text('version');
  }
}

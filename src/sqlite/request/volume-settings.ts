/**
 * The table of a volume's settings. Flags, routes, the stored form, Kubernetes' annotations and
 * parameters, the volume plugin, the listings and the reference are derived from it.
 *
 * A new setting is a field of `SettingValues` and a row of `ROWS`. The code that acts on it reads
 * `MountedVolume.settings`.
 */

import * as types from './volume-setting-types.ts';

/** The settings of a volume, under the names that routes and the catalog use. */
export interface SettingValues {
  readonly maxBytes: number | null;
  readonly owner: types.VolumeOwner | null;
  /** Patterns relative to the top directory. Only the stored list has the caches too. */
  readonly exclude: readonly string[];
  readonly cache: readonly string[];
  readonly acceptLocal: readonly string[];
  readonly durability: 'strict' | 'fsync';
  /** A volume without one lacks the field, and null removes it. */
  readonly appVersion?: string | null;
}

/** The name of a setting in JSON. */
export type SettingName = keyof SettingValues;

/** The settings that `quorlite run` takes from its options, and not from the catalog. */
export type RunSettings = Omit<SettingValues, 'maxBytes' | 'owner' | 'appVersion'>;

/** Settings of which each may be absent, or null for its default. */
export type GivenSettings = { readonly [Name in SettingName]?: SettingValues[Name] | null };

/** What the table says about one setting. */
export interface SettingRow<V> {
  readonly type: types.SettingType<V>;
  /** Its name as a flag, an annotation or a parameter. */
  readonly flag: string;
  /** What the console calls it. */
  readonly label: string;
  /** The help of `volume create`, `set` and `fork`. */
  readonly about: string;
  /** The help of `run` and `dev`. */
  readonly aboutInRun?: string;
  /** Until all members have this `RELEASE_FORMAT`, a volume can have only the default. */
  readonly format?: number;
  /** When a change takes effect. */
  readonly applies: 'at once' | 'from the next mount';
  /** A value that applies at once, although the others do not. */
  readonly atOnce?: string;
  /** Whether a claim's annotation and a StorageClass's parameter can give it. */
  readonly inKubernetes: boolean;
  /** Its fixed column in `volume list`. Other settings get one when a volume has them. */
  readonly column?: string;
}

/** A row with its name. */
export interface VolumeSetting<Name = SettingName> extends SettingRow<unknown> {
  readonly name: Name;
}

type Rows = {
  readonly [Name in SettingName]: SettingRow<SettingValues[Name]> &
    (Name extends keyof RunSettings ? { readonly aboutInRun: string } : unknown);
};

const ROWS: Rows = {
  maxBytes: {
    type: types.SIZE_LIMIT,
    flag: 'max-size',
    label: 'Limit',
    about: 'limit on the size of all files; 0 for none',
    applies: 'at once',
    inKubernetes: false,
    column: 'LIMIT',
  },
  owner: {
    type: types.OWNER,
    flag: 'owner',
    label: 'Owner',
    about: 'the owner, as names or numbers, or none',
    applies: 'from the next mount',
    inKubernetes: true,
    column: 'OWNER',
  },
  exclude: {
    type: types.PATTERNS,
    flag: 'exclude',
    label: 'Excluded',
    about: 'paths in the volume that stay on each machine, or none',
    aboutInRun: 'keep these paths on each machine, not replicated; * and ** are wildcards',
    applies: 'from the next mount',
    inKubernetes: true,
    column: 'EXCLUDE',
  },
  cache: {
    type: types.PATTERNS,
    flag: 'cache',
    label: 'Caches',
    about: 'like --exclude, but emptied after another holder or a restore',
    aboutInRun: 'exclude these paths of a volume, and empty them after another holder or a restore',
    format: 7,
    applies: 'from the next mount',
    inKubernetes: true,
    column: 'CACHE',
  },
  acceptLocal: {
    type: types.MOUNT_PATTERNS,
    flag: 'accept-local',
    label: 'Accepted as local',
    about: 'mounts and excluded paths that are not reported, or none',
    aboutInRun: 'do not report other mounts, or outdated excluded files, at these paths',
    applies: 'at once',
    inKubernetes: true,
  },
  durability: {
    type: types.choice(['strict', 'fsync']),
    flag: 'durability',
    label: 'Durability',
    about: 'strict by default; fsync is faster, but a failover can lose unsynced changes',
    aboutInRun: 'strict by default; fsync is faster, but a failover can lose unsynced changes',
    format: 8,
    applies: 'from the next mount',
    atOnce: 'strict',
    inKubernetes: true,
  },
  appVersion: {
    type: types.APP_VERSION,
    flag: 'app-version',
    label: 'Oldest version of the application',
    about: 'the oldest version of the application that may start on it, or none',
    format: 7,
    applies: 'at once',
    inKubernetes: false,
  },
};

/** All settings, in the order of help texts and listings. */
export const SETTING_ROWS: readonly VolumeSetting[] = Object.entries(ROWS).map(([name, row]) => ({
  ...row,
  name: name as SettingName,
}));

/** A row that is an option of `run` and `dev`. */
export type RunSetting = VolumeSetting<keyof RunSettings> & { readonly aboutInRun: string };

/** The rows of `RunSettings`. */
export const RUN_SETTING_ROWS: readonly RunSetting[] = SETTING_ROWS.filter(
  (row): row is RunSetting => row.aboutInRun !== undefined,
);

/** The settings of a volume that was given none. */
export const NO_VOLUME_SETTINGS: SettingValues = completeSettings({});

/** Returns the settings among the fields of `source`, with the default for each that it lacks. */
export function completeSettings(source: GivenSettings): SettingValues {
  const entries = SETTING_ROWS.map(({ name, type }) => [name, source[name] ?? type.default]);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as SettingValues;
}

/** Returns the rows for which `settings` has another value than the default. */
export function rowsSetIn(settings: GivenSettings): VolumeSetting[] {
  return SETTING_ROWS.filter(
    ({ name, type }) =>
      JSON.stringify(settings[name] ?? type.default) !== JSON.stringify(type.default),
  );
}

/** Returns the settings that are present. @throws {QuorliteError} `invalid-request` */
export function parseVolumeSettings(
  given: Readonly<Record<string, unknown>>,
): Partial<SettingValues> {
  const entries = Object.entries(given).map(([field, value]): [string, unknown] => {
    const row = SETTING_ROWS.find(({ name }) => name === field);
    if (row === undefined)
      throw types.settingsRefusal(`there is no field ${JSON.stringify(field.slice(0, 64))}`);
    return [field, value === null ? (row.type.default ?? null) : row.type.parse(value, field)];
  });
  return Object.fromEntries(entries);
}

/** Reads an annotation or a parameter. @throws {QuorliteError} as above */
export function parseSettingText(
  { name, type }: VolumeSetting,
  text: string,
): Partial<SettingValues> {
  return parseVolumeSettings({ [name]: type.fromText(text) });
}

/**
 * Applies a change. A pattern that is given for `exclude` or `cache` leaves the other list, and one
 * that is given for both is a cache.
 */
export function changeSettings<Settings extends Partial<SettingValues>>(
  former: Settings,
  change: Partial<NoInfer<Settings>>,
): Settings {
  const cache = change.cache ?? former.cache?.filter((one) => !change.exclude?.includes(one));
  const exclude = (change.exclude ?? former.exclude)?.filter((one) => !cache?.includes(one));
  return {
    ...former,
    ...change,
    ...(exclude && { exclude: [...new Set(exclude)] }),
    ...(cache && { cache }),
  };
}

/** Returns the patterns of all paths that stay on each machine. */
export function excludedBy({ exclude = [], cache = [] }: Partial<SettingValues>): string[] {
  return [...new Set([...exclude, ...cache])];
}

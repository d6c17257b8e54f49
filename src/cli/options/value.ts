import { isIP } from 'node:net';
import path from 'node:path';

import { isWildcard } from '../../base/pure/address.ts';
import { DISK_AMOUNT_RULE, type DiskAmount, parseDiskAmount } from '../../base/pure/disk-amount.ts';
import type { Address } from '../../base/pure/ids.ts';
import { SIZE_UNITS, toBytes } from '../../base/pure/size-units.ts';

/** Describes and parses one type of option value. */
export interface ValueType<T> {
  /** The placeholder shown in the help, as in `--flag <placeholder>`. */
  readonly placeholder: string;
  /** The allowed range as the help shows it, such as `1 to 9`. Empty if there is no range. */
  readonly limit: string;
  /** All valid values, if they are a few words. */
  readonly choices?: readonly string[];
  /** If set, the value is never shown in error messages. */
  readonly isSecret?: true;
  /** Parses a value. @throws {ValueError} if it is invalid; the message says what is expected */
  parse(text: string): T;
}

/** An invalid option value. Its message is printed after `Cannot use --flag value: `. */
export class ValueError extends Error {
  override readonly name = 'ValueError';
}

const DURATION_UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
};
const ID = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$/;
const HOST_NAME = /^(?=.{1,253}$)[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?$/;

/** An option type that accepts any string. */
export function text(placeholder: string): ValueType<string> {
  return { placeholder, limit: '', parse: (value) => value };
}

/** A secret string, which is hidden in error messages. */
export function secret(placeholder: string): ValueType<string> {
  return { ...text(placeholder), isSecret: true };
}

/** A user name with an optional password. */
export interface UserName {
  readonly user: string;
  /** Null if the command must prompt for the password. */
  readonly password: string | null;
}

/** An option type for `name:password`, or only a name. The password may contain colons. */
export function userName(): ValueType<UserName> {
  return {
    ...secret('name[:password]'),
    parse(value) {
      const [, user = '', password = null] = /^([^:]*)(?::(.*))?$/s.exec(value) ?? [];
      if (user === '') throw new ValueError('it must be name:password, or a name');
      return { user, password };
    },
  };
}

/** A file or directory path, resolved to an absolute path. */
export function filePath(placeholder: string): ValueType<string> {
  return { placeholder, limit: '', parse: (value) => path.resolve(value) };
}

/** A boolean flag. In the environment or the configuration file, it is `true` or `false`. */
export function flag(): ValueType<boolean> {
  return {
    placeholder: '',
    limit: '',
    parse(value) {
      if (value !== 'true' && value !== 'false') throw new ValueError('it must be true or false');
      return value === 'true';
    },
  };
}

/** A value that must be one of `words`. */
export function oneOf<T extends string>(words: readonly T[]): ValueType<T> {
  return {
    placeholder: words.join('|'),
    choices: words,
    limit: '',
    parse(value) {
      const word = words.find((candidate) => candidate === value);
      if (word === undefined) throw new ValueError(`it must be one of ${words.join(', ')}`);
      return word;
    },
  };
}

/** A whole number within a range. */
export function count(range: { readonly min: number; readonly max: number }): ValueType<number> {
  const limit = `${range.min} to ${range.max}`;
  return {
    placeholder: 'number',
    limit,
    parse(value) {
      const number = /^\d{1,15}$/.test(value) ? Number(value) : NaN;
      if (number >= range.min && number <= range.max) return number;
      throw new ValueError(`it must be a whole number from ${range.min} to ${range.max}`);
    },
  };
}

/** A duration such as `300ms` or `1.5s`, parsed to milliseconds. `range` uses the same notation. */
export function duration(range: { readonly min: string; readonly max: string }): ValueType<number> {
  return measure({ ...range, placeholder: 'duration', example: '300ms or 1s', read: toMs });
}

/** A size such as `64MiB` or `1000000`, parsed to bytes. `range` uses the same notation. */
export function size(range: { readonly min: string; readonly max: string }): ValueType<number> {
  return measure({ ...range, placeholder: 'size', example: '64MiB', read: toBytes });
}

/** An option type for a size, or a percentage of a disk. */
export function diskAmount(): ValueType<DiskAmount> {
  return {
    placeholder: 'size|percent',
    limit: '',
    parse(value) {
      const amount = parseDiskAmount(value);
      if (amount !== null) return amount;
      throw new ValueError(DISK_AMOUNT_RULE);
    },
  };
}

/** Formats milliseconds in the notation that `duration` parses. */
export function durationText(ms: number): string {
  return textOf(ms, DURATION_UNITS);
}

/** Formats bytes in the notation that `size` parses. */
export function sizeText(bytes: number): string {
  return textOf(bytes, SIZE_UNITS);
}

/** Formats `value` with the largest unit that divides it evenly. */
function textOf(value: number, units: Readonly<Record<string, number>>): string {
  if (value === 0) return '0';
  const [unit, factor] = Object.entries(units).findLast(([, size]) => value % size === 0) ?? [
    '',
    1,
  ];
  return `${value / factor}${unit}`;
}

/** An option type that accepts a valid node id. */
export function nodeId(): ValueType<string> {
  return {
    placeholder: 'id',
    limit: '',
    parse(value) {
      if (ID.test(value)) return value;
      throw new ValueError(
        'an id is up to 63 characters (letters, digits, dots, dashes, underscores), such as n1',
      );
    },
  };
}

/** An option type for a `host:port` listen address. With port 0, the system picks a free port. */
export function address(): ValueType<Address> {
  return { placeholder: 'host:port', limit: '', parse: (value) => toAddress(value, 0) };
}

/** An option type for a `host:port` that others connect to. Rejects wildcard hosts and port 0. */
export function reachableAddress(): ValueType<Address> {
  return { placeholder: 'host:port', limit: '', parse: toReachable };
}

/** An option type for comma-separated `host:port` addresses. The flag may also be repeated. */
export function addressList(): ValueType<readonly Address[]> {
  return {
    placeholder: 'host:port,…',
    limit: '',
    parse: (value) => splitList(value).map((item) => toReachable(item)),
  };
}

/** An option type for comma-separated host names. The flag may also be repeated. */
export function nameList(): ValueType<readonly string[]> {
  return {
    placeholder: 'name,…',
    limit: '',
    parse(value) {
      const names = splitList(value);
      if (names.every((name) => name === '*' || HOST_NAME.test(name))) return names;
      throw new ValueError('it must be a host name such as db.example.com, without a port');
    },
  };
}

/** A comma-separated list of strings. */
export function textList(placeholder: string): ValueType<readonly string[]> {
  return { placeholder: `${placeholder},…`, limit: '', parse: splitList };
}

/** A list of what a command acts on. An empty item, as from an unset variable, is an error. */
export function choiceList(placeholder: string): ValueType<readonly string[]> {
  return {
    ...textList(placeholder),
    parse(value) {
      const items = value.split(',').map((item) => item.trim());
      if (items.includes('')) throw new ValueError(`a ${placeholder} is empty`);
      return [...new Set(items)];
    },
  };
}

interface Measure {
  readonly placeholder: string;
  readonly example: string;
  readonly min: string;
  readonly max: string;
  readonly read: (text: string) => number | null;
}

function measure(settings: Measure): ValueType<number> {
  const { read, min, max } = settings;
  const lowest = read(min) ?? 0;
  const highest = read(max) ?? Number.MAX_SAFE_INTEGER;
  return {
    placeholder: settings.placeholder,
    limit: `${min} to ${max}`,
    parse(value) {
      const result = read(value);
      if (result === null) {
        throw new ValueError(`it must be a ${settings.placeholder} such as ${settings.example}`);
      }
      if (result >= lowest && result <= highest) return result;
      throw new ValueError(`it must be from ${min} to ${max}`);
    },
  };
}

function toMs(value: string): number | null {
  if (value === '0') return 0;
  const parts = /^(\d{1,9}(?:\.\d{1,6})?)(ms|s|m|h)$/.exec(value);
  return parts === null ? null : Number(parts[1]) * (DURATION_UNITS[parts[2] ?? ''] ?? NaN);
}

function toReachable(value: string): Address {
  const reachable = toAddress(value, 1);
  if (!isWildcard(reachable)) return reachable;
  throw new ValueError('it must be an address that other machines can connect to');
}

function toAddress(value: string, portMin: number): Address {
  if (value.includes('://')) throw new ValueError('it must be host:port, without a scheme');
  const parts = /^(\[[^\]]*\]|[^:]*):(\d{1,5})$/.exec(value);
  const host = parts?.[1] ?? '';
  const port = Number(parts?.[2] ?? NaN);
  if (!isHost(host)) throw new ValueError('it must be host:port, such as 127.0.0.1:4001');
  if (port < portMin || port > 65_535) {
    throw new ValueError(`the port must be from ${portMin} to 65535`);
  }
  return value;
}

function isHost(host: string): boolean {
  if (host.startsWith('[')) return isIP(host.slice(1, -1)) === 6;
  if (/^[\d.]+$/.test(host)) return isIP(host) === 4;
  return HOST_NAME.test(host);
}

function splitList(value: string): readonly string[] {
  return value
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
// Not imported by name, so that an older Node gets as far as `checkNodeVersion`.
import nodeTls from 'node:tls';

import { knownAuthorities } from '../../base/net/authorities.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Fields } from '../../base/pure/fields.ts';
import { checkSettingsPaths, readPemFile } from '../../base/system/settings-file.ts';
import type { TlsOptions } from './http.ts';

/** The values for the fields that `tls_config` lacks. */
export type TlsDefaults = {
  readonly [Field in `${'ca' | 'cert' | 'key'}_file` | 'ca_path' | 'address']?: string | undefined;
} & { readonly isInsecure?: boolean };

/**
 * Parses the field `tls_config`, which uses Consul's option names. Certificates are loaded now, so
 * that an invalid one fails at startup. `isNeeded` is true if any server uses `https`.
 */
export function tlsIn(fields: Fields, isNeeded: boolean, given: TlsDefaults): TlsOptions {
  const sub = fields.fields('tls_config', {});
  const defaults = isNeeded ? given : {};
  const ca = [...pemIn(sub, 'ca', defaults), ...directoryIn(sub, defaults)];
  const [cert] = pemIn(sub, 'cert', defaults);
  const [key] = pemIn(sub, 'key', defaults);
  const servername = (sub.text('address', '') || (defaults.address ?? '')).replace(/:\d+$/, '');
  const rejectUnauthorized = !sub.flag('insecure_skip_verify') && defaults.isInsecure !== true;
  sub.finish();
  if ((cert === undefined) !== (key === undefined))
    throw fields.refusal('tls_config', 'set both cert_file and key_file, or neither');
  if (!isNeeded) return {};
  try {
    const secureContext = nodeTls.createSecureContext({
      ca: ca.length > 0 ? ca : knownAuthorities(),
      ...(cert === undefined || key === undefined ? {} : { cert, key }),
    });
    return { secureContext, rejectUnauthorized, ...(servername === '' ? {} : { servername }) };
  } catch (error) {
    throw fields.refusal('tls_config', `a certificate or key is invalid: ${messageOf(error)}`);
  }
}

/** Reads PEM data from a file or an inline field. As in rqlite, inline data may be Base64. */
function pemIn(sub: Fields, name: 'ca' | 'cert' | 'key', defaults: TlsDefaults): readonly string[] {
  const given = sub.text(`${name}_pem`, '');
  const file =
    sub.text(`${name}_file`, '') || (given === '' ? (defaults[`${name}_file`] ?? '') : '');
  if (file !== '') return [read(sub, `${name}_file`, () => readPemFile(file))];
  if (given === '') return [];
  return [given.includes('-----BEGIN') ? given : Buffer.from(given, 'base64').toString('utf8')];
}

function directoryIn(sub: Fields, defaults: TlsDefaults): readonly string[] {
  const directory = sub.text('ca_path', '') || (defaults.ca_path ?? '');
  if (directory === '') return [];
  return read(sub, 'ca_path', () => {
    checkSettingsPaths([directory]);
    const files = readdirSync(directory).map((name) => path.join(directory, name));
    checkSettingsPaths(files);
    return files.filter((file) => statSync(file).isFile()).map((file) => readPemFile(file));
  });
}

function read<T>(sub: Fields, name: string, reader: () => T): T {
  try {
    return reader();
  } catch (error) {
    throw sub.refusal(name, messageOf(error));
  }
}

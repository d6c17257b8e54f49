import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { type Environment, Fields } from '../../base/pure/fields.ts';
import { readSettingsFile } from '../../base/system/settings-file.ts';
import { checkSinks, type SinkSettings } from '../../sqlite/request/sink-settings.ts';

/**
 * Converts rqlite's `-cdc-config` (a URL, `stdout` or a configuration file) to sink settings.
 *
 * @throws {QuorliteError} `configuration`; the message names the invalid field
 */
export function readCdcConfig(given: string, environment: Environment): Partial<SinkSettings> {
  const sink = read(given, environment);
  try {
    checkSinks({ cdc: sink });
  } catch (cause) {
    const text = `Cannot use --cdc-config. ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
  return sink;
}

function read(given: string, environment: Environment): Partial<SinkSettings> {
  if (/^https?:\/\//.test(given)) return { ...DEFAULTS, url: given };
  if (given === 'stdout') return { ...DEFAULTS, url: 'stdout:' };
  const fields = Fields.parse(() => readSettingsFile(given), given, environment);
  const endpoint = fields.text('endpoint');
  // rqlite's manual names the policy, and its code takes the policy's number.
  const isExponential = fields.isNumber(POLICY)
    ? fields.count(POLICY, 0) === 1
    : fields.text(POLICY, '') === 'ExponentialRetryPolicy';
  const retryMs = fields.milliseconds('transmit_min_backoff', DEFAULTS.retryMs);
  const retryMaxMs = fields.milliseconds('transmit_max_backoff', DEFAULTS.retryMaxMs);
  const tls = fields.fields('tls', {});
  const sink = {
    ...DEFAULTS,
    url: endpoint.toLowerCase() === 'stdout' ? 'stdout:' : endpoint,
    service: fields.text('service_id', ''),
    rowidsOnly: fields.flag('row_ids_only'),
    match: filterIn(fields),
    batchSize: fields.count('max_batch_size', DEFAULTS.batchSize) || DEFAULTS.batchSize,
    batchDelayMs: fields.milliseconds('max_batch_delay', DEFAULTS.batchDelayMs),
    timeoutMs: fields.milliseconds('transmit_timeout', DEFAULTS.timeoutMs),
    triesMax: fields.count('transmit_max_retries', 0),
    retryMs,
    retryMaxMs: isExponential ? retryMaxMs : retryMs,
    caFile: tls.text('ca_cert_file', ''),
    certFile: tls.text('cert_file', ''),
    keyFile: tls.text('key_file', ''),
    serverName: tls.text('server_name', ''),
    insecure: tls.flag('insecure_skip_verify'),
  };
  tls.finish();
  // Ignore this rqlite setting. quorlite saves a sink's progress at its own fixed interval.
  fields.ignore('high_watermark_interval');
  fields.finish();
  return sink;
}

const POLICY = 'transmit_retry_policy';

/** Go's spellings of what JavaScript's regular expressions also have. */
const SPELLINGS: Readonly<Record<string, string>> = { '\\A': '^', '\\z': '$', '(?P<': '(?<' };

/** Translates Go's regular expression. Refuses what JavaScript would silently read otherwise. */
function filterIn(fields: Fields): string {
  return fields.text('table_filter', '').replaceAll(/\\x\{|\\.|\(\?P<|\[:\^?[a-z]+:\]/g, (part) => {
    if (!/^(?:\\[pPQCa]|\\x\{|\[:)/.test(part)) return SPELLINGS[part] ?? part;
    throw fields.refusal('table_filter', `${part} is not supported: list the characters instead`);
  });
}

/** The default sink settings of rqlite. */
const DEFAULTS = {
  envelope: 'rqlite',
  batchSize: 10,
  batchDelayMs: 200,
  timeoutMs: 5000,
  retryMs: 1000,
  retryMaxMs: 30_000,
} as const;

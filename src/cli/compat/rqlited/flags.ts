import { parseDuration } from '../../../base/pure/duration.ts';
import { kebabCase } from '../../options/table.ts';
import { ValueError } from '../../options/value.ts';
import type { ServeOptions } from '../../serve/options.ts';

/** How quorlite handles a flag of rqlited. */
type Flag =
  /** Maps to a `serve` option. `toText` converts the value, or returns null to leave it unset. */
  | {
      readonly kind: 'option';
      readonly name: keyof ServeOptions;
      readonly toText: (value: string) => string | null;
    }
  /** Has no equivalent `serve` option. The code in `rqlited.ts` reads the flag itself. */
  | { readonly kind: 'own' }
  /** Accepted and ignored, because quorlite does not need it. */
  | { readonly kind: 'needless' }
  /** Rejected as unsupported; `instead` suggests an alternative. */
  | { readonly kind: 'missing'; readonly instead: string };

const OWN: Flag = { kind: 'own' };
const NEEDLESS: Flag = { kind: 'needless' };

/** Flags that need no value. */
const SWITCHES: ReadonlySet<string> = new Set([
  'version',
  'otlp-insecure',
  'otlp-no-verify',
  'http-verify-client',
  'http-no-verify',
  'node-no-verify',
  'node-verify-client',
  'compress-snap-transport',
  'fk',
  'raft-non-voter',
  'raft-remove-shutdown',
  'raft-cluster-remove-shutdown',
  'raft-shutdown-stepdown',
  'write-queue-tx',
]);

const EXPORT = 'Configure your metrics collector to scrape GET /metrics';
const PROFILE = 'Request a profile from a running node: GET /debug/pprof';

/** The flags of rqlited 10, and how each is handled. */
const FLAGS: Readonly<Record<string, Flag>> = {
  version: OWN,
  'extensions-path': missing(
    'Write your SQL functions in JavaScript, and load them with quorlite serve --functions',
  ),
  'cdc-config': option('cdcConfig'),
  'otlp-endpoint': missing(EXPORT),
  'otlp-interval': missing(EXPORT),
  'otlp-insecure': missing(EXPORT),
  'otlp-no-verify': missing(EXPORT),
  'otlp-ca-cert': missing(EXPORT),
  'otlp-cert': missing(EXPORT),
  'otlp-key': missing(EXPORT),
  'http-addr': option('http'),
  'http-adv-addr': option('httpAdvertise'),
  'http-allow-origin': option('httpAllowOrigin'),
  auth: option('auth'),
  'auto-backup': option('autoBackup'),
  'auto-restore': option('autoRestore'),
  'http-ca-cert': option('httpCa'),
  'http-cert': option('httpCert'),
  'http-key': option('httpKey'),
  'http-no-verify': NEEDLESS,
  'http-verify-client': option('httpVerifyClient', truth),
  'http-verify-common-name': option('httpVerifyCommonName'),
  'node-ca-cert': option('peerCa'),
  'node-cert': option('peerCert'),
  'node-key': option('peerKey'),
  'node-no-verify': option('peerNoVerify', truth),
  'node-verify-client': option('peerVerifyClient', truth),
  'node-verify-server-name': option('peerVerifyName'),
  'node-verify-common-name': option('peerVerifyCommonName'),
  'node-id': OWN,
  'compress-snap-transport': NEEDLESS,
  'raft-addr': option('peer'),
  'raft-adv-addr': option('peerAdvertise'),
  join: option('join', addresses),
  // These retry settings are ignored, because a node keeps retrying until its join timeout, if any.
  'join-attempts': NEEDLESS,
  'join-interval': NEEDLESS,
  'join-as': OWN,
  'bootstrap-expect': option('bootstrapExpect'),
  'bootstrap-expect-timeout': OWN,
  'disco-mode': option('discovery'),
  'disco-key': option('discoveryKey'),
  'disco-config': option('discoveryConfig'),
  fk: OWN,
  'db-max-ro-conns': NEEDLESS,
  'auto-vacuum-int': OWN,
  'auto-optimize-int': OWN,
  'raft-log-level': option('logLevel', (value) => value.toLowerCase()),
  'raft-non-voter': option('role', (value) => (truth(value) === 'true' ? 'replica' : null)),
  'raft-snap': OWN,
  'raft-snap-wal-size': NEEDLESS,
  'raft-snap-int': OWN,
  'raft-leader-lease-timeout': NEEDLESS,
  'raft-heartbeat-timeout': NEEDLESS,
  'raft-commit-timeout': NEEDLESS,
  'raft-election-timeout': option('electionTimeout', duration),
  'raft-apply-timeout': NEEDLESS,
  'raft-remove-shutdown': NEEDLESS,
  'raft-cluster-remove-shutdown': option('leaveOnStop', truth),
  'raft-shutdown-stepdown': NEEDLESS,
  'raft-reap-node-timeout': option('reapAfter', duration),
  'raft-reap-read-only-node-timeout': option('reapReplicasAfter', duration),
  'cluster-connect-timeout': NEEDLESS,
  'write-queue-capacity': OWN,
  'write-queue-batch-size': OWN,
  'write-queue-timeout': OWN,
  'write-queue-tx': OWN,
  'cpu-profile': missing(PROFILE),
  'mem-profile': missing(PROFILE),
  'trace-profile': missing(PROFILE),
};

/** Whether a flag of this name needs no value. */
export function isSwitch(name: string): boolean {
  return SWITCHES.has(name);
}

/** Returns how a flag is handled, or undefined if rqlited has no such flag. */
export function flagOf(name: string): Flag | undefined {
  return Object.hasOwn(FLAGS, name) ? FLAGS[name] : undefined;
}

/** Returns rqlited's flag name for a `serve` option. */
export function nameOf(option: string): string {
  const known = Object.entries(FLAGS).find(
    ([, flag]) => flag.kind === 'option' && flag.name === option,
  );
  return known === undefined ? `--${kebabCase(option)}` : `-${known[0]}`;
}

/** Normalizes a Go boolean to `true` or `false`. @throws {ValueError} */
export function truth(value: string): string {
  if (/^(1|t|T|TRUE|true|True)$/.test(value)) return 'true';
  if (/^(0|f|F|FALSE|false|False)$/.test(value)) return 'false';
  throw new ValueError('the value must be true or false');
}

/** Parses a Go duration to milliseconds. @throws {ValueError} */
export function milliseconds(value: string): number {
  const parsed = parseDuration(value);
  if (parsed !== null && parsed >= 0) return parsed;
  throw new ValueError('the value must be a duration, such as 500ms or 1m30s');
}

function duration(value: string): string | null {
  const parsed = milliseconds(value);
  return parsed === 0 ? null : `${Math.ceil(parsed)}ms`;
}

/** Normalizes join addresses to `host:port`. Older versions of rqlited took URLs. */
function addresses(value: string): string {
  return value
    .split(',')
    .map((address) => address.trim().replace(/^https?:\/\//, ''))
    .map((address) => (address.includes(':') ? address : `${address}:4002`))
    .join(',');
}

function option(name: keyof ServeOptions, toText = (value: string): string | null => value): Flag {
  return { kind: 'option', name, toText };
}

function missing(instead: string): Flag {
  return { kind: 'missing', instead };
}

import { isVersion, VERSION_FORM } from '../../base/pure/app-versions.ts';
import type { Address } from '../../base/pure/ids.ts';
import { option, optional, type OptionTable } from '../options/table.ts';
import { address, duration, filePath, ValueError, type ValueType } from '../options/value.ts';
import { checkSocketTarget, socketIn } from './proxy-options.ts';

const group = 'Application:';

/** Options on the health and the version of an application. Times are in milliseconds. */
export interface LifecycleOptions {
  readonly health: string | null;
  readonly healthTimeout: number;
  readonly startTimeout: number;
  readonly activeListen: Address | null;
  readonly appVersion: string | null;
  readonly appVersionFile: string | null;
}

const HEALTH_URL: ValueType<string> = {
  placeholder: 'url',
  limit: '',
  parse(text) {
    if (text.startsWith('unix:')) {
      checkSocketTarget(text.replace(/(?<!^unix):\/.*/, ''));
      return text;
    }
    const url = URL.parse(text);
    const isTcp = url?.protocol === 'tcp:' && Number(url.port) > 0 && url.pathname.length <= 1;
    if (isTcp || url?.protocol === 'http:' || url?.protocol === 'https:') return text;
    throw new ValueError(
      'expected a URL such as http://127.0.0.1:3000/health or tcp://127.0.0.1:22',
    );
  },
};

const APP_VERSION: ValueType<string> = {
  placeholder: 'version',
  limit: '',
  parse(text) {
    if (isVersion(text)) return text;
    throw new ValueError(`expected ${VERSION_FORM}`);
  },
};

/** Their definitions. */
export const lifecycleOptions: OptionTable<LifecycleOptions> = {
  health: optional(HEALTH_URL, {
    group,
    about: 'the application serves only while this http, https, tcp or unix address answers',
    ownFile: { what: 'the socket of the health check', pathsIn: socketIn, use: 'from-application' },
  }),
  healthTimeout: option(duration({ min: '1s', max: '24h' }), {
    group,
    about: 'restart the command when --health has not answered for this long',
    default: '30s',
  }),
  startTimeout: option(duration({ min: '1s', max: '24h' }), {
    group,
    about: 'the same until its first answer; leave time for migrations',
    default: '10m',
  }),
  activeListen: optional(address(), {
    group,
    about: 'serve GET /active, and nothing else, at this address for a load balancer',
  }),
  appVersion: optional(APP_VERSION, {
    group,
    about: "the application's version; an older one never starts after a newer one",
  }),
  appVersionFile: optional(filePath('file'), {
    group,
    about: 'read that version before each start, from a line of text or a package.json',
    ownFile: { what: 'the file of the version', use: 'from-application' },
  }),
};

/** Returns the refusal of two sources for the version, or null. */
export function conflictOfVersions(options: LifecycleOptions): string | null {
  if (options.appVersion === null || options.appVersionFile === null) return null;
  return 'give --app-version or --app-version-file, but not both';
}

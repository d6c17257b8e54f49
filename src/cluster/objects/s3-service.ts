/** Finds the region and the endpoint of a bucket, in the order of AWS's own tools. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Environment } from '../../base/pure/fields.ts';
import { loadOptional } from '../../base/system/package-files.ts';

/** The region if nothing names one. Most other services accept it too. */
export const DEFAULT_REGION = 'us-east-1';

/** What a message says of an endpoint that `parseEndpoint` refuses. */
export const ENDPOINT_FORM = 'must be an address such as https://s3.example.com';

/** The partitions of AWS with a domain of their own, by the start of their regions' names. */
const DOMAINS: Readonly<Record<string, string>> = {
  'cn-': 'amazonaws.com.cn',
  'eusc-': 'amazonaws.eu',
  'us-iso-': 'c2s.ic.gov',
  'us-isob-': 'sc2s.sgov.gov',
  'us-isof-': 'csp.hci.ic.gov',
  'eu-isoe-': 'cloud.adc-e.uk',
};

/** Where requests go, and the region for which they are signed. */
export interface Service {
  readonly region: string;
  /** The URL without the bucket: `https://s3.eu-west-1.amazonaws.com`. */
  readonly endpoint: URL;
}

/** What the user has given. Null leaves a value to AWS's variables and profile. */
export type GivenService = { readonly [Key in keyof Service]: Service[Key] | null };

/** Parses a URL, or a host name that stands for HTTPS. Returns null if it is neither. */
export function parseEndpoint(text: string): URL | null {
  const url = URL.parse(text.includes('://') ? text : `https://${text}`);
  return url !== null && /^https?:$/.test(url.protocol) ? url : null;
}

/** Returns AWS's own endpoint in a region. @throws {QuorliteError} `configuration` */
export function awsEndpointOf(region: string): URL {
  if (!/^[a-z\d-]+$/i.test(region)) {
    const text = `Cannot use the region ${JSON.stringify(region)}: give one such as eu-west-1`;
    throw new QuorliteError('configuration', text);
  }
  const domain = Object.entries(DOMAINS).find(([start]) => region.startsWith(start))?.[1];
  return new URL(`https://s3.${region}.${domain ?? 'amazonaws.com'}`);
}

/** Fills in what AWS's variables say. @throws {QuorliteError} `configuration` */
export function withVariables(given: GivenService, environment: Environment): GivenService {
  const region = given.region ?? (environment['AWS_REGION'] || environment['AWS_DEFAULT_REGION']);
  const name = ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'].find((one) => environment[one]);
  const endpoint = given.endpoint ?? (name === undefined ? null : checked(environment[name], name));
  return { region: region || null, endpoint };
}

/** Fills in the rest from AWS's profile, or with defaults. @throws {QuorliteError} */
export async function withProfile({ region, endpoint }: GivenService): Promise<Service> {
  if (region !== null && endpoint !== null) return { region, endpoint };
  const { getProfileName, loadSharedConfigFiles } = await loadOptional(
    "look for the region or endpoint in AWS's profile",
    import('@smithy/core/config'),
  );
  const { configFile, credentialsFile } = await loadSharedConfigFiles({ ignoreCache: true });
  const name = getProfileName({});
  const profile = { ...credentialsFile[name], ...configFile[name] };
  const found = region ?? profile['region'] ?? DEFAULT_REGION;
  if (endpoint !== null) return { region: found, endpoint };

  const ignores = process.env['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'];
  if ((ignores ?? profile['ignore_configured_endpoint_urls']) === 'true')
    return { region: found, endpoint: awsEndpointOf(found) };
  const { services } = profile;
  const section = services === undefined ? profile : configFile[`services.${services}`];
  if (section === undefined) {
    const text = `Cannot use the AWS profile ${name}: its file lacks [services ${services}]`;
    throw new QuorliteError('configuration', text);
  }
  const text = section['s3.endpoint_url'] ?? profile['endpoint_url'];
  const source = `endpoint_url of the AWS profile ${name}`;
  return { region: found, endpoint: checked(text, source) ?? awsEndpointOf(found) };
}

function checked(text: string | undefined, source: string): URL | null {
  if (text === undefined) return null;
  const url = parseEndpoint(text);
  if (url !== null) return url;
  throw new QuorliteError('configuration', `Cannot use ${source}: it ${ENDPOINT_FORM}`);
}

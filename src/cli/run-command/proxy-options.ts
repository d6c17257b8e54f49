import { type GivenRoute, mayReach } from '../../application/proxy/routes.ts';
import { isWildcard, parseAddress } from '../../base/pure/address.ts';
import type { Address } from '../../base/pure/ids.ts';
import { option, type OptionTable } from '../options/table.ts';
import { address, duration, flag, textList, ValueError, type ValueType } from '../options/value.ts';

const group = 'Proxy:';

const ROUTES_MAX = 64;

/** Options of the proxy of `quorlite run`. Times are in milliseconds. */
export interface ProxyOptions {
  readonly proxy: readonly GivenRoute[];
  readonly proxyWait: number;
  readonly proxyProtocol: boolean;
  readonly proxyNoHold: boolean;
  readonly gate: boolean;
}

/** Their definitions. */
export const proxyOptions: OptionTable<ProxyOptions> = {
  proxy: option(routeList(), {
    group,
    about:
      'pass TCP from "listen" (host:port) on this node to "target" (host:port or unix:/path) ' +
      'on the active one',
    default: '',
    ownFile: {
      what: 'the socket of the application',
      pathsIn: (routes) => routes.flatMap(({ target }) => socketIn(target)),
      use: 'from-application',
    },
  }),
  proxyWait: option(duration({ min: '1s', max: '1h' }), {
    group,
    about: 'how long a new connection waits for the application, as in a failover',
    default: '60s',
  }),
  proxyProtocol: option(flag(), {
    group,
    about: "tell the application each client's address, in version 1 of the PROXY protocol",
    default: 'false',
  }),
  proxyNoHold: option(flag(), {
    group,
    about: 'pass answers at once, although a failover can lose the unsynced writes before them',
    default: 'false',
  }),
  gate: option(flag(), {
    group,
    about:
      "let calls on volumes return at once, so that only the proxy's answers wait for a majority",
    default: 'false',
  }),
};

/** Returns the refusal of a flag that means nothing without `--proxy`, or null. */
export function flagWithoutProxy(options: ProxyOptions): string | null {
  const { proxy, gate, proxyProtocol, proxyNoHold } = options;
  const flags = { gate, 'proxy-protocol': proxyProtocol, 'proxy-no-hold': proxyNoHold };
  const given = Object.entries(flags).find(([, isGiven]) => isGiven);
  return given && proxy.length === 0 ? `--${given[0]} needs --proxy LISTEN=TARGET` : null;
}

/** A longer path would be cut off on macOS. @throws {ValueError} unless `target` is `unix:/path` */
export function checkSocketTarget(target: string): void {
  const path = /^unix:((?:\/[^/:%?#\p{Cc}]+)+)$/u.exec(target)?.[1];
  if (path === undefined || Buffer.byteLength(path) > 103)
    throw new ValueError(
      'write a socket as unix:/run/app/http.sock: an absolute path of at most 103 bytes, ' +
        'without ":", "%", "?" or "#"',
    );
}

/** Returns the path in `unix:/path` or `unix:/path:/page`, and nothing for another address. */
export function socketIn(target: string): string[] {
  return /^unix:(\/[^:]*)/.exec(target)?.slice(1) ?? [];
}

function routeList(): ValueType<readonly GivenRoute[]> {
  const list = textList('listen=target');
  const parse = (text: string): readonly GivenRoute[] => {
    const routes = list.parse(text).map(routeOf);
    if (routes.length > ROUTES_MAX) throw new ValueError(`give it at most ${ROUTES_MAX} times`);
    for (const { target } of routes)
      if (routes.some(({ listen }) => mayReach(target, listen)))
        throw new ValueError(`${target} is the proxy itself. Give the application another port`);
    if (new Set(routes.map(({ listen }) => listen)).size < routes.length)
      throw new ValueError('each address to listen on can have only one target');
    for (const { listen } of routes) {
      const wider = routes.find((other) => includes(other.listen, listen));
      if (wider !== undefined)
        throw new ValueError(`${wider.listen} includes ${listen}. Give one of them another port`);
    }
    return routes;
  };
  return { ...list, parse };
}

/** Whether `wide` is a wildcard, and `listen` another address of its IP version and port. */
function includes(wide: Address, listen: Address): boolean {
  if (wide === listen || !isWildcard(wide)) return false;
  const isSameVersion = wide.startsWith('[') === listen.startsWith('[');
  return isSameVersion && parseAddress(wide)?.port === parseAddress(listen)?.port;
}

function routeOf(text: string): GivenRoute {
  const lacksHost = /^\d+=/.test(text);
  const [listen, target, ...rest] = (lacksHost ? `127.0.0.1:${text}` : text).split('=');
  if (listen === undefined || target === undefined || rest.length > 0)
    throw new ValueError('it must be LISTEN=TARGET, such as 0.0.0.0:8080=127.0.0.1:3000');
  const isSocket = /^(?:unix:(?!\d+$)|\/)/.test(target);
  if (isSocket) checkSocketTarget(target);
  for (const one of isSocket ? [listen] : [listen, target])
    if (parseAddress(address().parse(one))?.port === 0)
      throw new ValueError('the port must be from 1 to 65535');
  if (isWildcard(target)) throw new ValueError('the target must be one address, such as 127.0.0.1');
  return { listen, target, lacksHost };
}

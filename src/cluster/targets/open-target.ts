import type { SinkSettings } from '../../sqlite/request/sink-settings.ts';
import type { Place, Target } from './target.ts';

/**
 * Matches an environment variable in a sink URL. Only `QUORLITE_SINK_*` variables are expanded, so
 * that a user who configures a sink cannot send the node's other variables to their own server.
 */
const VARIABLE = /\$(QUORLITE_SINK_\w+)/g;

/** Opens the target for a sink's URL. */
export async function openTarget(sink: SinkSettings, place: Place): Promise<Target> {
  const url = sink.url.replaceAll(VARIABLE, (_, name: string) => process.env[name] ?? '');
  switch (/^[a-z]+/.exec(url)?.[0]) {
    case 'nats':
    case 'tls':
      return (await import('./nats-target.ts')).openNats(url, sink, place);
    case 'file':
      return (await import('./file-target.ts')).openFile(url.slice('file:'.length), place);
    case 'stdout':
      return (await import('./file-target.ts')).openOutput();
    default:
      return (await import('./http-target.ts')).openHttp(url, sink);
  }
}

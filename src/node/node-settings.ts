import type { ProxySettings } from '../application/proxy/proxy.ts';
import type { LocalFiles } from '../application/supervisor/local-files.ts';
import type { PeerTlsSettings } from '../base/net/tls-settings.ts';
import type { OwnFile } from '../base/pure/own-file.ts';
import type { ProblemList } from '../base/pure/problems/list.ts';
import type { ArchiveSettings } from '../cluster/archive/service.ts';
import type { DiscoveryOptions } from '../cluster/discovery/parse.ts';
import type { NodeOptions, RunningNode } from '../cluster/local/node-options.ts';
import type { HistoryPart } from '../database/changes/history-files.ts';
import type { Exposition } from '../server/metrics/exposition.ts';
import type { LocalFolder } from '../volume/tables/local-folder.ts';
import type { GrpcSettings, HttpSettings } from './server-settings.ts';

/** An application that runs inside a node, and adds to what the node shows. */
export interface NodeExtension {
  /** Returns further sections of `/status`. */
  sections(): Readonly<Record<string, unknown>>;
  /** Returns further lines of `/readyz`. */
  readiness(): readonly { readonly line: string; readonly fails: boolean }[];
  writeMetrics(out: Exposition): void;
  /** Rewrites the changes that subscribers and sinks get. */
  showChanges(part: HistoryPart): Promise<HistoryPart>;
  /** Runs until `signal` is aborted. A rejection stops the node. */
  run(node: RunningNode, signal: AbortSignal, problems: ProblemList): Promise<void>;
}

/** The settings of a node and its servers. If `http` is null, no HTTP server is started. */
export interface NodeSettings
  extends
    Omit<
      NodeOptions,
      | 'clientAddress'
      | 'grpcAddress'
      | 'initialFile'
      | 'peerTls'
      | 'peerScreen'
      | 'usesDiscovery'
      | 'mayJoin'
      | 'authenticatesPeers'
      | 'keepsChanges'
      | 'showChanges'
      | 'ports'
      | 'isArchived'
    >,
    Omit<ArchiveSettings, 'autoRestore'> {
  readonly http: HttpSettings | null;
  /** If omitted, gRPC is off and its packages are not loaded. */
  readonly grpc?: GrpcSettings | undefined;
  /** Path of this node's local users file, in rqlite's format, or null. */
  readonly auth: string | null;
  /** Path of the keys of signed tokens. Absent if the node takes none. */
  readonly jwtKey?: string | undefined;
  /** Whether `init` has installed the node, which then accepts the login of its machines. */
  readonly isInstalled?: boolean;
  /** Path of the socket at which the command line serves container engines. */
  readonly volumePlugin?: string | undefined;
  /** Present if the command line makes the node a CSI driver for Kubernetes. */
  readonly csi?: { readonly kubeletDirectory: string; readonly movesPods: boolean } | undefined;
  /** Whether the node logs each call on an attached volume. */
  readonly logsFileCalls?: boolean;
  /** The files over which the command line mounts no attached volume. */
  readonly ownFiles?: readonly OwnFile[];
  /** TLS for connections between nodes; null for no encryption. */
  readonly tls: PeerTlsSettings | null;
  /** Whether stopping removes the node from its cluster, so that it restarts as a new node. */
  readonly leavesOnStop: boolean;
  /** Path of the configuration file for automatic backups, or null to disable them. */
  readonly autoBackup: string | null;
  /** Path of the configuration file for restoring a backup into a new cluster, or null. */
  readonly autoRestore: string | null;
  /**
   * Where to send the row changes of the database `main`: a URL, `stdout`, or the path of a
   * configuration file, as in rqlite's `-cdc-config` flag. If null, the change data capture
   * settings of that database apply.
   */
  readonly cdcConfig: string | null;
  /** Service discovery settings; null to use the `join` addresses. */
  readonly discovery: DiscoveryOptions | null;
  /** The files of the application that runs on this node, if one does. */
  readonly applicationFiles?: LocalFiles;
  /** The folders of that application, by the names of their volumes. */
  readonly volumeFolders?: ReadonlyMap<string, LocalFolder>;
  /** How clients reach that application through this node. */
  readonly proxy?: ProxySettings;
  /** An optional sidecar that replicates an application's SQLite file through this node. */
  readonly sidecar?: NodeExtension;
}

/** Returns the addresses on which a node listens for its clients and its peers. */
export function listenAddressesOf({ http, grpc, peerAddress }: NodeSettings): string[] {
  return [http?.listen, grpc?.listen, peerAddress].filter((one) => typeof one === 'string');
}

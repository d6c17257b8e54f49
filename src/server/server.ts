import { type IncomingMessage, type Server, type ServerResponse, createServer } from 'node:http';
import type { Socket } from 'node:net';

import type { TlsAcceptor } from '../base/net/tls-acceptor.ts';
import { formatAddress, parseAddress } from '../base/pure/address.ts';
import type { Address } from '../base/pure/ids.ts';
import { listenError, malformedAddress } from '../base/pure/listen-error.ts';
import type { Logger } from '../base/pure/logger.ts';
import { problemsOf } from '../base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../base/system/system.ts';
import type { DatabaseRegistry } from '../cluster/local/registry.ts';
import type { UserDirectory } from '../cluster/users/directory.ts';
import type { BackupCounts } from '../database/requests/report.ts';
import type { WriteQueueOptions } from '../sqlite/request/write-queue-options.ts';
import { applicationRoutes, type ApplicationSource } from './admin/application-routes.ts';
import { backupRoutes } from './admin/backup-routes.ts';
import { clusterRoutes, ownStatus, type ServerStatus } from './admin/cluster-routes.ts';
import { consoleRoutes } from './admin/console-routes.ts';
import { databaseRoutes } from './admin/database-routes.ts';
import { activeRoutes, healthRoutes, type MoreChecks } from './admin/health-routes.ts';
import { monitoringRoutes } from './admin/monitoring-routes.ts';
import { type DocumentRequest, NodeDocuments } from './admin/node-documents.ts';
import { placementRoutes } from './admin/placement-routes.ts';
import { problemRoutes } from './admin/problem-routes.ts';
import { profileRoutes } from './admin/profile-routes.ts';
import { redundancyRoutes } from './admin/redundancy-routes.ts';
import { userRoutes } from './admin/user-routes.ts';
import { volumeRoutes, type VolumeRoutesOptions } from './admin/volume-routes.ts';
import { changeRoutes } from './changes/routes.ts';
import { ChangeSockets } from './changes/sockets.ts';
import { AccessCheck, type AccessCheckOptions } from './common/access-check.ts';
import { InFlight } from './common/in-flight.ts';
import { hranaRoutes } from './hrana/routes.ts';
import { HranaSockets, isWebSocket } from './hrana/sockets.ts';
import { BodyBudget, UNCOUNTED_BYTES } from './http/body-budget.ts';
import { BodyReader, piecesOfBody } from './http/body.ts';
import { answerClientError, endWith } from './http/client-error.ts';
import { ConnectionTracker } from './http/connection-tracker.ts';
import { refuse } from './http/error.ts';
import {
  bodyError,
  levelIn,
  namespaceIn,
  parseTarget,
  type Routes,
  senderOf,
  traceIn,
} from './http/exchange.ts';
import type { HttpLimits } from './http/limits.ts';
import { NodeAnswer } from './http/node-answer.ts';
import { ParameterWarningLog } from './http/parameter-warnings.ts';
import { PlainConnections } from './http/plain-connections.ts';
import { Answers } from './http/response.ts';
import { Router } from './http/router.ts';
import { tracedRoutes } from './http/traced-routes.ts';
import { metricsText, type MonitoringSources } from './metrics/metrics.ts';
import { ProcessMeasures } from './metrics/process-measures.ts';
import { RequestMeasures } from './metrics/requests.ts';
import { libsqlRoutes } from './replicas/libsql.ts';
import { tursoRoutes } from './replicas/turso.ts';
import { DataRoutes } from './rqlite/data-routes.ts';
import { loadRoutes } from './rqlite/load-routes.ts';
import { otherRoutes } from './rqlite/other-routes.ts';
import type { StatusSources } from './rqlite/status.ts';
import { WriteQueues } from './rqlite/write-queues.ts';

export { DEFAULT_HTTP_LIMITS, type HttpLimits } from './http/limits.ts';

/** The settings and dependencies of the HTTP server. */
export interface HttpServerOptions extends AccessCheckOptions {
  /** The user store that the `/users` routes modify. */
  readonly directory: UserDirectory;
  readonly databases: DatabaseRegistry;
  readonly logger: Logger;
  /** The version of quorlite, shown in `/status`. */
  readonly version: string;
  /** How queued writes are batched. Usually `DEFAULT_WRITE_QUEUE`. */
  readonly writeQueue: WriteQueueOptions;
  /** Returns sections to add to the `/status` response, next to the server's own sections. */
  readonly sections: StatusSources['sections'];
  /** Performs the TLS handshake with clients. If null, the server uses unencrypted HTTP. */
  readonly tls: TlsAcceptor | null;
  /** Returns the counters of automatic backups, or null if automatic backups are disabled. */
  readonly backupCounts: () => BackupCounts | null;
  readonly readiness?: MoreChecks | undefined;
  /** Whether this node runs the application, for `/active`. Default: no. */
  readonly isActive?: () => boolean;
  readonly applicationControl?: ApplicationSource;
  readonly volumes?: NonNullable<VolumeRoutesOptions['volumes']>;
  readonly writeMetrics?: MonitoringSources['writeMore'];
  /** The server's size, connection and time limits. Usually `DEFAULT_HTTP_LIMITS`. */
  readonly limits: HttpLimits;
}

/** How often Node looks for requests that take too long; its own default is 30 s. */
const TIMEOUT_CHECK_MS = 1_000;

/** How often idle connections are closed during shutdown. */
const SWEEP_MS = 100;

/** The response to a client that sends plain HTTP to the HTTPS port. */
const NOT_SECURE = { status: 400, text: 'this port speaks HTTPS: use a URL with https://' };

/**
 * Serves rqlite's HTTP API.
 *
 * Simple requests for frequently used routes are read by our own fast parser, `PlainConnections`.
 * When any other request arrives, its connection is handed over to `node:http`. Both parsers pass
 * their requests to the same `Router`.
 */
export class HttpServer {
  /** All routes, keyed by path. */
  readonly routes: Routes;
  /** Counts the database requests in progress. Shared with the gRPC server. */
  readonly inFlight: InFlight;
  readonly documents: NodeDocuments = new NodeDocuments((request) => this.#document(request));
  readonly #options: HttpServerOptions;
  readonly #server: Server;
  readonly #answers: Answers;
  readonly #queues: WriteQueues;
  readonly #router: Router;
  readonly #tracker: ConnectionTracker;
  readonly #budget: BodyBudget;
  readonly #bodies: BodyReader;
  readonly #plain: PlainConnections;
  readonly #measures = new RequestMeasures();
  /** The active change subscriptions and live queries. */
  readonly #subscribers = new Set<{ leave(): void }>();
  readonly #changeSockets: ChangeSockets;
  #takesWebSockets = false;
  readonly #process = new ProcessMeasures();
  readonly #startedAt = new Date(SYSTEM_CLOCK.calendar());
  #address: Address = '';
  #stopped: Promise<void> | null = null;

  constructor(options: HttpServerOptions) {
    const { databases, logger, limits, allowOrigin, version, users } = options;
    const asksUsers = (): boolean => users.isAuthenticationEnabled;
    const { unreadBytesMax } = limits;
    const measures = this.#measures;
    const answers = new Answers({ allowOrigin, asksUsers, unreadBytesMax, measures });
    this.#options = options;
    this.#answers = answers;
    this.#tracker = new ConnectionTracker(limits.pipelinedMax);
    this.#budget = new BodyBudget(limits.bodyBytesTotalMax);
    this.#bodies = new BodyReader(limits.bodyBytesMax, this.#budget);
    this.#queues = new WriteQueues(options.writeQueue, logger);
    const inFlight = new InFlight(limits.inFlightMax);
    const accessCheck = new AccessCheck(options);
    this.inFlight = inFlight;
    this.routes = tracedRoutes({
      ...new DataRoutes({ answers, databases, inFlight, queues: this.#queues }).routes,
      ...clusterRoutes({
        answers,
        logger,
        server: () => this.#status(),
        documents: this.documents,
        databases,
        application: options.applicationControl,
      }),
      ...backupRoutes({ answers, logger }),
      ...changeRoutes({ answers, subscribers: this.#subscribers }),
      ...tursoRoutes({ answers, subscribers: this.#subscribers }),
      ...libsqlRoutes(answers, databases),
      ...databaseRoutes(databases, answers),
      ...volumeRoutes(answers, options),
      ...problemRoutes(problemsOf(logger), databases, answers),
      ...redundancyRoutes(databases, answers),
      ...placementRoutes(databases.placement, answers),
      ...loadRoutes(databases, answers),
      ...userRoutes(options.directory, answers),
      ...healthRoutes(answers, users, databases, options.readiness),
      ...activeRoutes(answers, () => options.isActive?.() === true),
      ...applicationRoutes(answers, options.applicationControl),
      ...hranaRoutes({ answers, inFlight, version }),
      ...monitoringRoutes(answers, this.#monitoring, this.documents),
      ...profileRoutes(answers),
      ...consoleRoutes({ answers, databases, asksUsers }),
      ...otherRoutes(answers),
    });
    const shared = { databases, accessCheck, warnings: new ParameterWarningLog(logger) };
    this.#router = new Router({ ...shared, routes: this.routes, answers, logger, measures });
    this.#changeSockets = new ChangeSockets({ ...shared, subscribers: this.#subscribers });
    const tracker = this.#tracker;
    const sockets = new HranaSockets({
      ...shared,
      answers,
      inFlight,
      tracker,
      logger,
      limits,
      budget: this.#budget,
      measures,
    });
    this.#server = this.#createServer(sockets);
    this.#plain = this.#takePlainConnections();
  }

  /** The address passed to `listen`, with the port that was actually bound. */
  get address(): Address {
    return this.#address;
  }

  /**
   * Listens on `host:port`. Port 0 selects a free port.
   *
   * @throws {QuorliteError} `address` if the address is malformed or cannot be bound
   */
  async listen(address: Address): Promise<void> {
    const target = parseAddress(address);
    if (target === null) throw malformedAddress('clients', address);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#server.once('error', reject);
    // Workers of node:cluster would otherwise all get the same free port.
    this.#server.listen({ ...target, backlog: 1024, exclusive: target.port === 0 }, resolve);
    try {
      await promise;
    } catch (error) {
      throw listenError('clients', address, error);
    } finally {
      this.#server.off('error', reject);
    }
    const bound = this.#server.address();
    const port = typeof bound === 'object' && bound !== null ? bound.port : target.port;
    this.#address = formatAddress({ host: target.host, port });
    this.#process.start();
  }

  /**
   * Stops accepting connections and closes idle ones. Running requests get `graceMs` to finish, and
   * then all remaining connections are closed. `/readyz` fails during the shutdown. Repeated calls
   * wait for the same shutdown.
   */
  stop(graceMs: number): Promise<void> {
    this.#stopped ??= this.#stop(graceMs);
    return this.#stopped;
  }

  async #stop(graceMs: number): Promise<void> {
    this.#answers.closeAfterAnswers();
    for (const subscriber of this.#subscribers) subscriber.leave();
    const { promise: closed, resolve } = Promise.withResolvers<void>();
    // Ignore the callback's error. It can only mean that the server was not listening.
    this.#server.close(() => {
      resolve();
    });
    this.#tracker.closeIdle();
    // A response that began before the shutdown, such as a stream, leaves its connection open when
    // it ends. So keep checking for idle connections.
    const sweep = SYSTEM_CLOCK.every(SWEEP_MS, () => this.#tracker.closeIdle());
    const grace = SYSTEM_CLOCK.after(graceMs, () => {
      this.#options.logger.warn?.('Closing connections with unfinished requests', {
        connections: this.#tracker.connections,
      });
      this.#tracker.closeAll();
    });
    await closed;
    grace.cancel();
    sweep.cancel();
    await this.#queues.close(graceMs);
    this.#plain.close();
    this.#process.stop();
  }

  #createServer(sockets: HranaSockets): Server {
    const { limits } = this.#options;
    const server = createServer({
      maxHeaderSize: limits.headerBytesMax,
      headersTimeout: limits.headersTimeoutMs,
      requestTimeout: limits.requestTimeoutMs,
      keepAliveTimeout: limits.keepAliveTimeoutMs,
      connectionsCheckingInterval: TIMEOUT_CHECK_MS,
      noDelay: true,
      shouldUpgradeCallback: isWebSocket,
    });
    // Accept WebSockets only if Node supports `shouldUpgradeCallback` (24.9 and later). Older
    // versions would send every upgrade request to this listener, including those for HTTP/2.
    this.#takesWebSockets = 'shouldUpgradeCallback' in server;
    if (this.#takesWebSockets) {
      server.on('upgrade', (request, socket, head) => {
        const taker = ChangeSockets.takes(request) ? this.#changeSockets : sockets;
        void taker.accept(request, socket as Socket, head);
      });
    }
    // Keep responding to half-closed connections. Node's types do not declare this property.
    Object.assign(server, { httpAllowHalfOpen: true });
    server.on('clientError', (error, socket) => {
      this.#onClientError(error, socket as Socket);
    });
    server.on('request', (request, response) => {
      this.#onRequest(request, response);
    });
    server.on('checkContinue', (request, response) => {
      this.#onExpect(request, response);
    });
    return server;
  }

  /**
   * Routes new connections to our faster HTTP parser, `PlainConnections`. That parser passes a
   * connection on to Node's HTTP server when it cannot handle a request.
   */
  #takePlainConnections(): PlainConnections {
    const server = this.#server;
    const { users } = this.#options;
    const listeners = server.listeners('connection') as ((socket: Socket) => void)[];
    server.removeAllListeners('connection');
    const plain = new PlainConnections({
      limits: this.#options.limits,
      tracker: this.#tracker,
      budget: this.#budget,
      // `PlainConnections` reads the whole body before it checks credentials. So it accepts a large
      // body only if the same credentials were verified earlier. Other large requests go to Node's
      // HTTP server, where credentials are checked before the body is read.
      takes: ({ target, sender, bodyBytes }) =>
        this.#router.find(target.path)?.usesFastPath === true &&
        (bodyBytes <= UNCOUNTED_BYTES || users.isKnown(sender.authorization)),
      handle: (exchange) => {
        this.#router.handle(exchange);
      },
      takeOver: (socket) => {
        for (const listener of listeners) listener.call(server, socket);
      },
    });
    server.on('connection', (socket) => {
      const { connectionsMax: max } = this.#options.limits;
      if (this.#tracker.connections >= max && !this.#tracker.closeLongestIdle()) {
        this.#measures.connectionsRefused++;
        this.#options.logger.debug?.('Refused a connection: too many are open', { max });
        socket.destroy();
        return;
      }
      this.#tracker.open(socket);
      if (this.#options.tls === null) plain.open(socket);
      else this.#secure(socket, this.#options.tls, plain);
    });
    return plain;
  }

  /** Performs the TLS handshake, then serves requests on the decrypted socket. */
  #secure(socket: Socket, tls: TlsAcceptor, plain: PlainConnections): void {
    tls.accept(socket, (accepted) => {
      const reason = accepted.kind === 'secure' ? accepted.problem : accepted.reason;
      if (reason !== null) this.#options.logger.debug?.('TLS with a client failed', { reason });
      if (accepted.kind === 'failed') {
        if (accepted.isPlain) endWith(socket, NOT_SECURE);
        return;
      }
      this.#tracker.secure(socket, accepted.socket);
      if (reason === null) plain.open(accepted.socket);
      else endWith(accepted.socket, { status: 403, text: `clients need a certificate: ${reason}` });
    });
  }

  #onClientError(error: Error, socket: Socket): void {
    // Connection resets are routine and not worth logging.
    if (!('code' in error && error.code === 'ECONNRESET')) {
      this.#options.logger.debug?.('Cannot read a request from a client', { error });
    }
    // If complete requests preceded the error, respond to those and then close.
    if (!this.#tracker.breakAfterAnswers(socket)) answerClientError(socket, error);
  }

  #onRequest(request: IncomingMessage, response: ServerResponse): void {
    const entered = this.#tracker.enter(request, () => {
      this.#start(request, response);
    });
    if (entered) return;
    const text = `too many pipelined requests (limit ${this.#options.limits.pipelinedMax})`;
    this.#answers.error(new NodeAnswer(response, null), { status: 503, text, code: 'overloaded' });
  }

  #start(request: IncomingMessage, response: ServerResponse): void {
    const { method = '', url = '/', headers } = request;
    const answer = new NodeAnswer(response, this.#tracker);
    if (!this.#takesWebSockets && isWebSocket(request)) {
      const text = `WebSocket needs Node 24.9 or newer, but this node runs on ${process.version}. Use an http:// URL`;
      this.#answers.error(answer, { status: 501, text, code: 'configuration' });
      return;
    }
    const key = headers['idempotency-key'];
    this.#router.handle({
      method,
      target: parseTarget(url),
      sender: senderOf(request),
      contentType: headers['content-type'] ?? '',
      level: levelIn(request),
      key: key === undefined ? null : String(key),
      namespace: namespaceIn(request),
      lastEventId: String(headers['last-event-id'] ?? ''),
      acceptEncoding: headers['accept-encoding'] ?? '',
      trace: traceIn(request),
      response: answer,
      body: {
        read: (then) => this.#bodies.read(request, then),
        pieces: () => piecesOfBody(request),
      },
    });
  }

  /** Handles `Expect: 100-continue`, rejecting an oversized body before the client sends it. */
  #onExpect(request: IncomingMessage, response: ServerResponse): void {
    const declared = Number(request.headers['content-length'] ?? 0);
    const { bodyBytesMax: bytesMax } = this.#options.limits;
    const { path } = parseTarget(request.url ?? '/');
    if (declared > bytesMax && this.#router.find(path)?.hasLongBody !== true) {
      // The client may or may not send the body anyway, so the connection cannot be reused.
      response.shouldKeepAlive = false;
      const refusal = refuse(bodyError({ kind: 'too-large', bytesMax }));
      this.#answers.error(new NodeAnswer(response, null), refusal);
      return;
    }
    response.writeContinue();
    this.#onRequest(request, response);
  }

  get #monitoring(): MonitoringSources {
    const { databases, version, backupCounts } = this.#options;
    return {
      version,
      requests: this.#measures,
      process: this.#process,
      server: () => ({
        connections: this.#tracker.connections,
        inFlight: this.inFlight.count,
        bodyBytes: this.#budget.bytes,
        unreadBytes: this.#answers.unreadBytes,
      }),
      node: () => databases.report(),
      logs: () => databases.logs(),
      backups: backupCounts,
      writeMore: this.#options.writeMetrics,
    };
  }

  async #document(request: DocumentRequest): Promise<string> {
    if (request.kind === 'metrics') return metricsText(this.#monitoring);
    const { databases, logger } = this.#options;
    const sources = { logger, server: () => this.#status() };
    const database = await databases.find(request.database);
    const { timeoutMs, names = 'shown' } = request;
    const status = await ownStatus(sources, database, { timeoutMs, names });
    return JSON.stringify(status);
  }

  #status(): ServerStatus {
    return {
      version: this.#options.version,
      address: this.#address,
      sections: this.#options.sections,
      tls: this.#options.tls,
      asksUsers: this.#options.users.isAuthenticationEnabled,
      startedAt: this.#startedAt,
      connections: this.#tracker.connections,
      inFlight: this.inFlight.count,
      queues: this.#queues.status,
    };
  }
}

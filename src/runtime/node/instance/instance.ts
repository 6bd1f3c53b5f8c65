/** Assembles an instance for joinCluster() and `ringlet serve`. */

import cluster from "node:cluster";
import { InstanceClients } from "../../../autopilot/forwarding/instance-clients.ts";
import { ALL_NEEDS } from "../../../base/descriptor-budget.ts";
import { messageOf, RingletError } from "../../../base/errors.ts";
import { SettingError, Settings } from "../../../base/settings/settings.ts";
import { READY_OPTIONS, readNumber, readOptions } from "../../../client/call-options.ts";
import { refuseClient } from "../../../doors/open-connections.ts";
import { AT_MAXCLIENTS } from "../../../health/slow-writes.ts";
import { withFinding } from "../../../health/status.ts";
import { certificateProblem } from "../../../server/certificate-status.ts";
import type { ByteStream, Listener, RefusedStream } from "../../../transport/stream.ts";
import { fitMaxClients } from "../descriptors/max-clients.ts";
import { declareNeeds } from "../descriptors/needs.ts";
import { warnOfEmptyStorage } from "../empty-storage.ts";
import { withClientAddress } from "../net/client-address.ts";
import { checkTlsPort, listenOnPorts } from "../net/client-ports.ts";
import { listenUnix } from "../net/unix-socket.ts";
import { isNext } from "../next-process.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { withReadyTimeout } from "../ready-timeout.ts";
import { performance, sleep } from "../real-time.ts";
import { certificatesOf, type NodeTls } from "../tls/node-tls.ts";
import { doorTls, peerTls } from "../tls/settings.ts";
import type { NodeReadyOptions } from "../until-ready.ts";
import { DEFAULT_LOG, warnVisibly } from "../visible-warning.ts";
import { loadClientCodec } from "../wasm/client-codec.ts";
import { ClusterSource } from "./cluster-source.ts";
import { watchExit } from "./exit-watch.ts";
import { startStandalone } from "./hosting-node.ts";
import type {
  ClusterInstance,
  InstanceCloseOptions,
  InstanceHealth,
  InstanceStatus,
  JoinClusterOptions,
} from "./instance-api.ts";
import {
  type InstanceOptions,
  readInstanceOptions,
  readStandInOptions,
} from "./instance-options.ts";
import { SharedSource, type StartSource } from "./shared-source.ts";
import { EXIT_CODE, type Stoppable, signalStop } from "./signal-stop.ts";
import { notReady, type Source, type SourceEvents, sentence, waitingFor } from "./source.ts";

/** The interval at which ready() checks the status, in ms. */
const CHECK_MS = 25;
/** Without a logger, ready() emits a warning when a reason has lasted this many ms. */
const WARN_AFTER_MS = 7000;
/** The largest share of the time for close() that goes to this instance's own clients. */
const DRAIN_SHARE = 0.2;

/** Starts an instance. `isCommand` is true for `ringlet serve`. Rejects like joinCluster(). */
export async function startInstance(
  given: JoinClusterOptions,
  isCommand = false,
): Promise<ClusterInstance> {
  const options = readInstanceOptions(given);
  warnOfEmptyStorage(given, options.node);
  if (!isCommand && isNext() && (options.autopilot ?? options.home) !== undefined) {
    (await import("./next-signals.ts")).requireNextHandover();
  }
  return start({ ...options, node: { ...options.node, isCommand } });
}

/** Starts an instance whose node is standalone and in memory. */
export const startStandIn = (given: JoinClusterOptions): Promise<ClusterInstance> =>
  start(readStandInOptions(given));

async function start(options: InstanceOptions): Promise<ClusterInstance> {
  const instance = new Instance(options);
  try {
    return await instance.start();
  } catch (error) {
    await instance.close();
    throw error;
  }
}

class Instance implements Stoppable {
  readonly #options: InstanceOptions;
  readonly #settings: Settings;
  readonly #tls: NodeTls;
  readonly #clients: InstanceClients;
  /** The listeners for Redis clients close before the handover, and the others after it. */
  readonly #clientListeners: Listener[] = [];
  readonly #listeners: Listener[] = [];
  #source: Source | undefined;
  #failure: RingletError | undefined;
  #closing: Promise<void> | undefined;
  /** Set when a signal has arrived: whether the instance was ready then. */
  #exiting: { readonly wasReady: boolean } | undefined;
  #exitCode: number | undefined;
  #unwatchExit: (() => void) | undefined;
  #hasClosed: (failure: RingletError | undefined) => void = () => {};

  constructor(options: InstanceOptions) {
    this.#options = options;
    this.#settings = new Settings(options.node.settings);
    const { node, autopilot, home } = options;
    this.#tls = {
      clients: doorTls(this.#settings, node.log),
      members: (autopilot ?? home) && peerTls(this.#settings, node.log),
    };
    this.#clients = new InstanceClients({
      runtime: nodeRuntime,
      settings: this.#settings,
      codec: loadClientCodec(),
      log: node.log,
      as: node.as,
      route: {
        open: () => this.#source?.open() ?? Promise.reject(notReady(this.#status)),
        whyNot: () => this.#status.reason ?? "all owners are down or unreachable",
      },
    });
  }

  async start(): Promise<ClusterInstance> {
    const closed = new Promise<RingletError | undefined>((resolve) => {
      this.#hasClosed = resolve;
    });
    // Listen first, so that a port in use does not interrupt a promotion.
    const { scheme, redis, stats } = await this.#listen(closed);
    const source = await this.#startSource({
      routeChanged: (choose) => this.#clients.reroute(choose),
      failed: (error) => this.#fail(error),
    });
    this.#source = source;
    this.#watchExit();
    const { client } = this.#clients;
    // This connection brings the cached scripts along at a promotion, even without other clients.
    client.execute(["PING"]).catch(() => {});
    return withClientAddress<Omit<ClusterInstance, "address" | "url">>(scheme, redis, {
      get: client.get.bind(client),
      set: client.set.bind(client),
      del: client.del.bind(client),
      execute: client.execute.bind(client),
      transaction: client.transaction.bind(client),
      changes: client.changes.bind(client),
      subscribe: client.subscribe.bind(client),
      served: this.#clients,
      statsAddress: stats && { host: stats.host, port: stats.port },
      status: () => this.#status,
      ready: (options) => this.#ready(options),
      health: async () => this.#withOwnProblems(await source.health()),
      closed,
      handleSignals: (shutdown, options) => signalStop().add(this, shutdown, options),
      close: (options) => this.close(options),
      [Symbol.asyncDispose]: () => this.close(),
    });
  }

  async close(options?: InstanceCloseOptions): Promise<void> {
    const { timeoutMs } = readOptions(options, { timeoutMs: readNumber });
    this.#closing ??= this.#close(timeoutMs ?? this.#options.closeTimeoutMs);
    return this.#closing;
  }

  get timeoutMs(): number {
    return this.#options.closeTimeoutMs;
  }

  get holdsData(): boolean {
    return this.#exitCode === undefined && this.#source?.holdsData === true;
  }

  prepareExit(): void {
    this.#exiting = { wasReady: this.#status.isReady };
    this.#source?.prepareStop?.();
  }

  async closeForExit(timeoutMs: number): Promise<number> {
    // #close() reports the error.
    await this.close({ timeoutMs }).catch(() => {});
    return this.#exitCode!;
  }

  /** Hands over on a signal that the application does not handle, and reports any other exit. */
  #watchExit(): void {
    const { autopilot, home } = this.#options;
    const warning = (autopilot && EXITS_AS_OWNER) ?? (home && EXITS_WITH_HOME);
    // Nothing can take over a standalone node in memory.
    if (warning === undefined && this.#settings.get("dataFolder") === "") return;
    this.#unwatchExit = watchExit(
      () => warning !== undefined && this.holdsData && this.#report(warning),
      () => {
        this.prepareExit();
        return this.close();
      },
    );
  }

  get #status(): InstanceStatus {
    const stopping = { isReady: false, reason: this.#failure?.message ?? "it is stopping" };
    if (this.#closing !== undefined) return { role: "stopped", ...stopping };
    const status = this.#source?.status ?? waitingFor("it is starting");
    return this.#exiting === undefined ? status : { ...status, ...stopping };
  }

  /** Adds the instance's certificates and its limit on clients, which the owners do not know. */
  #withOwnProblems(health: InstanceHealth): InstanceHealth {
    const problem =
      certificateProblem(certificatesOf(this.#tls)) ??
      (this.#clients.limit.isReached ? AT_MAXCLIENTS : undefined);
    if (problem === undefined) return health;
    return { ...health, ...withFinding(health, ["Degraded", `this instance ${problem}`]) };
  }

  async #listen(closed: Promise<unknown>) {
    const settings = this.#settings;
    const { listeners, statsListen, log } = this.#options.node;
    const { ports, unixSocket } = listeners;
    const tls = this.#tls.clients;
    checkTlsPort(listeners, tls);
    const accept = (stream: ByteStream) => this.#clients.accept(stream);
    const refused = ({ stream, reason }: RefusedStream) =>
      stream && refuseClient(stream, { text: `-ERR TLS: ${reason}\r\n`, why: "denied" });
    const add = (listener: Listener, list = this.#clientListeners) => {
      list.push(listener);
      return listener;
    };
    // Any instance can become a standby, which opens a connection to an owner for each client.
    const forwarded = Number.POSITIVE_INFINITY;
    const admission = { protocol: "redis", forwarded } as const;
    declareNeeds(ALL_NEEDS, closed);
    if (ports.length > 0 || unixSocket !== undefined) {
      const subject = "The limit for this instance's own clients (maxclients)";
      const isExplicit = this.#options.node.settings.maxClients !== undefined;
      fitMaxClients({ settings, isExplicit, log, forwarded, closed, subject });
    }
    const listen = listenOnPorts(ports, {
      admission,
      tls,
      log,
      keepAlive: () => settings.get("tcpKeepalive"),
    });
    const redis = ports.length === 0 ? undefined : add(await listen(accept, refused));
    if (unixSocket !== undefined) add(await listenUnix(unixSocket, accept, admission));
    const parts = {
      settings,
      tls,
      status: () => this.#status,
      node: () => this.#source?.node,
      certificates: () => certificatesOf(this.#tls),
      bucket: () => this.#source?.bucket,
      clientLimit: this.#clients.limit,
    };
    const probes = statsListen && (await import("./probes.ts"));
    const stats = probes && add(await probes.listenForProbes(statsListen!, parts), this.#listeners);
    const scheme = tls === undefined || ports[0]?.tls === false ? "redis" : "rediss";
    return { scheme, redis, stats };
  }

  async #startSource(events: SourceEvents): Promise<Source> {
    const { autopilot, home } = this.#options;
    const node = { ...this.#options.node, tls: this.#tls };
    if (home !== undefined) {
      return (await import("./home/home-source.ts")).startHomeSource(node, home, events);
    }
    const data = this.#settings.get("dataFolder");
    const startOwn: StartSource = (own) =>
      autopilot ? new ClusterSource(node, autopilot, own).start() : startStandalone(node, own);
    if (data === "" && cluster.isWorker) {
      throw new SettingError(
        "data",
        "required in a worker of PM2 or node:cluster, because the workers of a machine share one node: give all of them the same directory",
      );
    }
    // Windows has no Unix sockets in Node.js.
    if (data === "" || process.platform === "win32") return startOwn(events);
    return new SharedSource(data, startOwn, events, autopilot !== undefined).start();
  }

  async #ready(options: NodeReadyOptions | undefined): Promise<void> {
    const readers = { ...READY_OPTIONS, timeoutMs: readNumber };
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = readOptions(options, readers);
    await withReadyTimeout(timeoutMs, (isLate) => this.#untilReady(signal, isLate));
  }

  async #untilReady(signal: AbortSignal | undefined, isLate: () => boolean): Promise<void> {
    let warnsAt = performance.now() + WARN_AFTER_MS;
    let warned: string | undefined;
    for (let status = this.#status; !status.isReady; status = this.#status) {
      const now = performance.now();
      signal?.throwIfAborted();
      // Requests may finish during the shutdown, but an application that is starting must not go on.
      if (this.#exiting?.wasReady) return;
      if (this.#exiting !== undefined) return new Promise(() => {});
      if (this.#closing !== undefined) {
        // An unhandled rejection would end the process in the middle of the handover.
        await this.#closing.catch(() => {});
        throw (
          this.#failure ?? new RingletError("CLOSED", "the node was closed before it was ready")
        );
      }
      if (isLate()) throw notReady(status);
      if (now >= warnsAt && status.reason !== warned && this.#options.node.log === DEFAULT_LOG) {
        warnVisibly(DEFAULT_LOG, "RINGLET_NOT_READY", notReady(status).message);
        warned = status.reason;
        warnsAt = now + WARN_AFTER_MS;
      }
      await sleep(CHECK_MS);
    }
  }

  #fail(cause: unknown): void {
    const reason = messageOf(cause);
    this.#failure ??=
      cause instanceof RingletError ? cause : new RingletError("CLOSED", reason, { cause });
    warnVisibly(
      this.#options.node.log,
      "RINGLET_FAILED",
      sentence(`the instance has stopped: ${reason}`),
    );
    this.close().catch(() => {});
  }

  async #close(timeoutMs: number): Promise<void> {
    const startedAt = performance.now();
    const drainMs = Math.min(this.#settings.get("drainTimeoutMs"), timeoutMs * DRAIN_SHARE);
    let exitCode: number = EXIT_CODE.notHandedOver;
    const unlistened = this.#clientListeners.splice(0).map((listener) => listener.close());
    try {
      this.#source?.prepareStop?.();
      await this.#clients.close(this.#source?.status.role === "waiting" ? 0 : drainMs);
      const leftMs = Math.max(0, Math.round(startedAt + timeoutMs - performance.now()));
      const departure = await this.#source?.close(this.#failure === undefined ? leftMs : undefined);
      const isStored = this.#settings.get("dataFolder") !== "";
      const inMemory = this.#settings.get("bucket") === "" ? LAST_IN_MEMORY : LAST_WITH_BACKUP;
      if (departure === "last") this.#reportOfClose(isStored ? LAST_ON_DISK : inMemory);
      if (this.#failure === undefined) {
        exitCode = departure === "last" && !isStored ? EXIT_CODE.lost : EXIT_CODE.safe;
      }
    } catch (error) {
      this.#reportOfClose(sentence(messageOf(error)));
      throw error;
    } finally {
      this.#exitCode = exitCode;
      this.#unwatchExit?.();
      await Promise.all([...unlistened, ...this.#listeners.map((listener) => listener.close())]);
      this.#hasClosed(this.#failure);
    }
  }

  /** Writes to standard error whatever the logger is, because a logger may not flush before an exit. */
  #report(message: string): void {
    const { isCommand, log } = this.#options.node;
    if (isCommand) log.error(message);
    else console.error(`Ringlet: ${message}`);
  }

  /** `ringlet serve` has already logged the result of close(), or is about to. */
  #reportOfClose(message: string): void {
    if (!this.#options.node.isCommand) this.#report(message);
  }
}

const EXITS_AS_OWNER =
  "This owner is exiting without a handover. The cluster treats this as a crash, and can lose data if other owners exit before this one has been replaced. To hand over, await close() before the process exits, or call handleSignals() instead of handling the signal yourself.";
const EXITS_WITH_HOME =
  "This owner is exiting without releasing its bucket. Writes that it has not uploaded are lost, and the next owner must wait for the lease to expire. Call handleSignals() after joinCluster(), or await close().";
const LAST_ON_DISK =
  "This owner has stopped without a handover, because no other instance stays. The data is in its data directory.";
const LAST_WITH_BACKUP =
  "This owner has stopped without a handover, because no other instance stays. The data is now only in the backup. The next start prints the command that restores it.";
const LAST_IN_MEMORY =
  "This owner has stopped without a handover, because no other instance stays. It has no data directory, so its data is lost.";

/** Proxy mode: connects a node to the Redis or memcached backend that holds its data. */

import { Backend, type BackendParts } from "../backend/backend.ts";
import { RelayedErrors } from "../backend/relayed-errors.ts";
import { ServerHealth } from "../backend/server-health.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import { SETTINGS } from "../base/settings/setting-table.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { Topology } from "../cluster/placement/topology.ts";
import { MemcachedRing } from "../ring/backends/memcached/memcached-ring.ts";
import { PassedRequests } from "../ring/backends/redis/passed-requests.ts";
import { RingServer } from "../ring/backends/redis/ring-server.ts";
import type { Ring } from "../ring/ring.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";

/** The dependencies that a runtime provides for proxy mode. */
export type ProxyBackendParts = Pick<BackendParts, "options" | "dial" | "codec" | "limits">;

/** The parts of the node that proxy mode uses. */
export interface ProxyNode {
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
  readonly store: EmbeddedStore;
  /** Undefined on a standalone node. */
  readonly topology: Topology | undefined;
}

/** Returns the factory for `NodeParts.backend`. */
export const proxyBackend =
  (parts: ProxyBackendParts) =>
  (node: ProxyNode): ProxyBackend =>
    new ProxyBackend(parts, node);

export class ProxyBackend {
  readonly backend: Backend;
  /**
   * The ring's storage adapter for a Redis backend. Undefined if there are no other members, in
   * which case commands are passed straight to the backend.
   */
  readonly redis: RingServer | undefined;
  /** The ring's storage adapter for a memcached backend. */
  readonly memcached: MemcachedRing | undefined;
  /**
   * The health monitor of a Redis backend that holds all the data. Undefined for other backends.
   */
  readonly #health: ServerHealth | undefined;
  readonly #relayedErrors: RelayedErrors | undefined;
  readonly #runtime: Runtime;

  constructor(parts: ProxyBackendParts, { runtime, log, settings, store, topology }: ProxyNode) {
    for (const name of ["clusterRedirects", "clusterEnabled"] as const) {
      if (!settings.get(name)) continue;
      throw new SettingError(
        name,
        `in proxy mode the backend answers INFO and PUBSUB, so the node cannot act as a Redis Cluster node: remove --${SETTINGS[name].flag}`,
      );
    }
    const backend = new Backend({
      ...parts,
      runtime,
      log,
      timeoutMs: () => settings.get("requestTimeoutMs"),
      greet: async (connection, isOwn) =>
        isOwn
          ? this.redis?.greetOwn(connection)
          : (this.redis ?? this.memcached)?.greet(connection),
      onReached: () => this.redis?.serverIsBack(),
      onErrorReply: (connection, replies) => this.#relayedErrors?.note(connection, replies),
    });
    this.backend = backend;
    this.#runtime = runtime;
    if (topology === undefined || topology.members.length === 1) {
      if (parts.options.kind !== "redis") return;
      const meanwhile = "clients receive its errors until it recovers";
      const changed = () => {
        const says = this.#health!.trouble?.says;
        backend.refusal = says?.startsWith("NOPERM") ? undefined : says;
      };
      this.#health = new ServerHealth({ backend, runtime, log, meanwhile, changed });
      this.#relayedErrors = new RelayedErrors(this.#health, runtime);
      return;
    }
    const common = { backend, runtime, settings, node: topology.self.index };
    if (parts.options.kind === "redis")
      this.redis = new RingServer({ ...common, log, clock: store });
    else this.memcached = new MemcachedRing(common);
  }

  join(ring: Ring): void {
    this.redis?.join(ring);
    this.memcached?.join(ring);
    if (this.redis !== undefined || this.memcached !== undefined) return;
    const requests = new PassedRequests(this.backend);
    ring.onPassedRequest = (request) => requests.run(request);
  }

  /**
   * Checks a backend that holds all the data, and returns the reason why it cannot serve. Returns
   * undefined if it reports no problem within `waitLimitMs`. NOPERM errors are ignored, because a
   * restricted user is a deliberate configuration.
   */
  async askTrouble(waitLimitMs: number): Promise<string | undefined> {
    const health = this.#health;
    if (health === undefined) return undefined;
    await new Promise<void>((resolve) => {
      const timer = this.#runtime.after(waitLimitMs, resolve);
      void health.check().then(() => {
        timer.cancel();
        resolve();
      });
    });
    return this.backend.refusal;
  }

  tick(): void {
    this.backend.tick();
    // Poll only an unhealthy backend. A healthy backend is checked on demand, and after errors.
    if (this.backend.refusal !== undefined) this.#health!.tick();
    this.#relayedErrors?.tick();
    this.redis?.tick();
  }

  close(): void {
    this.redis?.close();
    this.backend.close();
  }
}

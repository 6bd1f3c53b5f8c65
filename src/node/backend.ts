/** The server behind a node, which keeps the data in the place of its store. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import type { Settings } from "../base/settings/settings.ts";
import { MemcachedRing } from "../ring/memcached-servers/memcached-ring.ts";
import type { Topology } from "../ring/placement/topology.ts";
import { PassedRequests } from "../ring/redis-servers/passed-requests.ts";
import { RingServer } from "../ring/redis-servers/ring-server.ts";
import type { Ring } from "../ring/ring.ts";
import { Backend, type BackendParts } from "../store/backend/backend.ts";
import { ServerHealth } from "../store/backend/server-health.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";

/** What a runtime gives a node with a server behind it. */
export type ServerBehindParts = Pick<BackendParts, "options" | "dial" | "codec" | "limits">;

/** The node that it is behind. */
export interface NodeBefore {
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
  readonly store: EmbeddedStore;
  /** Undefined for a node that is alone. */
  readonly topology: Topology | undefined;
}

/** Puts a server behind a node: see `NodeParts`. */
export const serverBehind =
  (parts: ServerBehindParts) =>
  (node: NodeBefore): ServerBehind =>
    new ServerBehind(parts, node);

export class ServerBehind {
  readonly backend: Backend;
  /** A Redis server as the place of a member's keys; undefined where there are no other members, and clients speak with the server. */
  readonly redis: RingServer | undefined;
  /** The same of a memcached server. */
  readonly memcached: MemcachedRing | undefined;
  /** How a Redis server is that has all the data; undefined for the others. */
  readonly #health: ServerHealth | undefined;
  readonly #runtime: Runtime;

  constructor(parts: ServerBehindParts, { runtime, log, settings, store, topology }: NodeBefore) {
    if (settings.get("clusterEnabled")) {
      throw new SettingError(
        "clusterEnabled",
        "in proxy mode the backend answers INFO and PUBSUB, so the node cannot act as a Redis Cluster node: leave out --cluster-enabled",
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
    });
    this.backend = backend;
    this.#runtime = runtime;
    if (topology === undefined || topology.members.length === 1) {
      if (parts.options.kind !== "redis") return;
      const meanwhile = "clients get its errors until it is well again";
      this.#health = new ServerHealth({ backend, runtime, log, meanwhile, changed: () => {} });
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
   * Asks the only server of the data what keeps it from serving; undefined: nothing, as far as it has said within `waitLimitMs`. Of a user who
   * may not do everything nothing is said: that is as somebody wants it.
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
    const says = health.trouble?.says;
    return says?.startsWith("NOPERM") ? undefined : says;
  }

  tick(): void {
    this.backend.tick();
    // Who is well is asked only when somebody wants to know.
    if (this.#health?.trouble !== undefined) this.#health.tick();
    this.redis?.tick();
  }

  close(): void {
    this.redis?.close();
    this.backend.close();
  }
}

/**
 * Records the hosts that run a Redis Cluster client. Such a client fetches the slots on one
 * connection, and its connections to the leaders look like those of any other client.
 * Members with --cluster-redirects do not depend on this record.
 */
import type { Runtime } from "../../base/runtime.ts";
import { hostOf } from "../../link/failure.ts";
import type { ClientState } from "../client-state.ts";

const MAX_HOSTS = 10_000;
/** A host is announced again after this many ms, because its client may have a newer map. */
const REPEAT_MS = 1000;

export class ClusterHosts {
  readonly #runtime: Pick<Runtime, "monotonic">;
  readonly #announce: (host: string) => void;
  /** The time at which each host was last announced, with the oldest first. */
  readonly #hosts = new Map<string, number>();
  /** The connections that have themselves sent a command of Cluster clients. */
  readonly #known = new WeakSet<ClientState>();
  /** The time at which a connection last sent a key that a split has moved away. */
  readonly #outdatedAt = new WeakMap<ClientState, number>();

  /** `announce` must call add() on every member. */
  constructor(runtime: Pick<Runtime, "monotonic">, announce: (host: string) => void) {
    this.#runtime = runtime;
    this.#announce = announce;
  }

  /** Records that a client has shown that it is a Cluster client. */
  note(session: ClientState): void {
    this.#known.add(session);
    const host = hostOf(session.facts.remoteAddress);
    const announcedAt = this.#hosts.get(host) ?? Number.NEGATIVE_INFINITY;
    if (this.#runtime.monotonic() - announcedAt >= REPEAT_MS) this.#announce(host);
  }

  add(host: string): void {
    this.#hosts.delete(host);
    this.#hosts.set(host, this.#runtime.monotonic());
    const [oldest] = this.#hosts.keys();
    if (this.#hosts.size > MAX_HOSTS) this.#hosts.delete(oldest!);
  }

  get names(): Iterable<string> {
    return this.#hosts.keys();
  }

  /**
   * Records that a connection has sent a key of a slot that has moved away since it connected. It
   * belongs to a plain client, or to a Cluster client that does not know the new shard yet.
   */
  noteOutdated(session: ClientState): void {
    this.#outdatedAt.set(session, this.#runtime.monotonic());
  }

  wasOutdated(session: ClientState): boolean {
    return this.#outdatedAt.has(session);
  }

  /** Returns true if a connection seems to belong to a Cluster client that knows all masters. */
  isOfCluster(session: ClientState, isAtLeader: boolean): boolean {
    const announcedAt = this.#hosts.get(hostOf(session.facts.remoteAddress));
    if (announcedAt === undefined || !(isAtLeader || this.#known.has(session))) return false;
    return announcedAt > (this.#outdatedAt.get(session) ?? Number.NEGATIVE_INFINITY);
  }
}

/**
 * Classifies connections by the port that they have arrived at. Only the ports that CLUSTER SLOTS
 * announces can answer for a part of the cluster.
 */
import type { Settings } from "../../base/settings/settings.ts";
import type { ClientState } from "../client-state.ts";

export interface ClientPortsParts {
  readonly settings: Settings;
  /** Returns the port for Redis clients. */
  readonly port: () => number;
}

export class ClientPorts {
  /** The setting --cluster-redirects. */
  readonly redirectsAll: boolean;
  /** The TLS port, if the node also has a plain port. */
  tlsPort: number | undefined;
  /** The connections that have sent RINGLET FORWARD. */
  readonly forwarded = new WeakSet<ClientState>();
  readonly #parts: ClientPortsParts;

  constructor(parts: ClientPortsParts) {
    this.#parts = parts;
    this.redirectsAll = parts.settings.get("clusterRedirects");
  }

  /** Returns false for the shared port of --members, and for embedded and web clients. */
  isOwnPort(session: ClientState): boolean {
    const { localAddress } = session.facts;
    const port = Number.parseInt(localAddress.slice(localAddress.lastIndexOf(":") + 1), 10);
    return port === this.#parts.port() || port === this.tlsPort;
  }

  /** Like isOwnPort(), but also returns false after RINGLET FORWARD. */
  isAnnounced(session: ClientState): boolean {
    return this.isOwnPort(session) && !this.forwarded.has(session);
  }

  /** Returns true if a connection is served as by a Redis Cluster node, whatever it sends. */
  isClusterNode(session: ClientState): boolean {
    return this.redirectsAll && this.isAnnounced(session);
  }

  /** Returns true if a connection is served as by one whole server, whatever it sends. */
  isWholeServer(session: ClientState): boolean {
    const decidesByPort = this.redirectsAll || this.#parts.settings.get("members") !== "";
    return decidesByPort ? !this.isAnnounced(session) : this.forwarded.has(session);
  }
}

/**
 * Classifies connections by the port that they have arrived at. Only the ports that CLUSTER SLOTS
 * announces can answer for a part of the cluster.
 */
import { answerAsOf } from "../../base/settings/answer-as.ts";
import { isOneServer } from "../../base/settings/one-server.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ClientState } from "../client-state.ts";
import { BY_MASTER_NAME, hasCommand, type ServerKind } from "./server-kind.ts";

export interface ClientPortsParts {
  readonly settings: Settings;
  /** Undefined on a standalone node. */
  readonly members: object | undefined;
  /** Returns the port for Redis clients. */
  readonly port: () => number;
}

export class ClientPorts {
  /** The setting --answer-as. */
  readonly answerAs: SettingValues["answerAs"];
  /** The setting --open-sentinel: the only master name. Undefined if it is not set. */
  readonly openName: string | undefined;
  /** The setting --cluster-redirects. */
  readonly redirectsAll: boolean;
  /** The TLS port, if the node also has a plain port. */
  tlsPort: number | undefined;
  /** The connections that have sent RINGLET FORWARD. */
  readonly forwarded = new WeakSet<ClientState>();
  /** The connections to a TCP port for data, which may be the shared port of --members. */
  readonly onDataPort = new WeakSet<ClientState>();
  readonly onSentinelPort = new WeakSet<ClientState>();
  /** The bound Sentinel port, or 0 if there is none. */
  sentinelPort = 0;
  /** True in an instance, which is plain, and shows its clients no other member. */
  isInstance = false;
  readonly #parts: ClientPortsParts;

  constructor(parts: ClientPortsParts) {
    this.#parts = parts;
    const { settings } = parts;
    this.answerAs = answerAsOf(settings);
    this.openName = settings.get("openSentinel") || undefined;
    settings.impose("answerAs", this.answerAs);
    if (this.answerAs === "cluster") settings.impose("clusterRedirects", true);
    this.redirectsAll = settings.get("clusterRedirects");
    // CONFIG GET and status show an implied --one-server from the time when it has an effect.
    const showOneServer = () => {
      if (parts.members !== undefined && isOneServer(settings)) settings.impose("oneServer", true);
    };
    showOneServer();
    settings.onChange("strictDatabases", showOneServer);
  }

  /** Returns the kind of server that a connection sees. `session` is undefined for operators. */
  kindOf(session: ClientState | undefined): ServerKind {
    const { answerAs } = this;
    if (answerAs === "any" || answerAs === "cluster") return answerAs;
    if (session === undefined) return "plain";
    if (answerAs === "plain") {
      return this.redirectsAll && this.isOwnPort(session) ? "cluster" : "plain";
    }
    if (this.onSentinelPort.has(session)) return "sentinel";
    return this.isOwnPort(session) ? "monitored" : "plain";
  }

  /** Returns true for a connection to the port of --open-sentinel. */
  isOpenSentinel(session: ClientState): boolean {
    return this.openName !== undefined && this.onSentinelPort.has(session);
  }

  /** Returns true if a connection may be treated as that of a Cluster client. */
  admitsClusterClient(session: ClientState | undefined): boolean {
    const kind = this.kindOf(session);
    return kind === "any" || kind === "cluster";
  }

  /**
   * Returns false if a command is unknown to a connection. After RINGLET FORWARD, all commands are
   * known, because the `ringlet` command finds the other members with SENTINEL.
   */
  offers(session: ClientState, fullName: string): boolean {
    return hasCommand(this.kindOf(session), fullName) || this.forwarded.has(session);
  }

  /** True if the plain ports tell Sentinel clients where the master is. */
  get namesMaster(): boolean {
    return this.answerAs === "plain" && this.#parts.members !== undefined && !this.isInstance;
  }

  /** Like offers(), but also returns true for the lookups that a plain port does not advertise. */
  answers(session: ClientState, fullName: string): boolean {
    if (this.offers(session, fullName)) return true;
    return this.namesMaster && BY_MASTER_NAME.has(fullName) && this.kindOf(session) === "plain";
  }

  /** Returns true if a connection has READONLY, READWRITE and CLUSTER KEYSLOT, although it is plain. */
  isPlainMember(session: ClientState): boolean {
    const isMember = this.isInstance || this.#parts.members !== undefined;
    return isMember && this.kindOf(session) === "plain";
  }

  /** Returns true if a connection's client knows only the errors of a standalone server. */
  hasPlainErrors(session: ClientState): boolean {
    return !this.admitsClusterClient(session) && !this.forwarded.has(session);
  }

  /** Returns true if a connection has only database 0, as in Redis Cluster. */
  hasOneDatabase(session: ClientState): boolean {
    if (this.kindOf(session) !== "cluster") return false;
    return this.onDataPort.has(session) && !this.forwarded.has(session);
  }

  /** Returns false for the shared port of --members, and for embedded and web clients. */
  isOwnPort(session: ClientState): boolean {
    const { localAddress } = session.facts;
    const port = Number.parseInt(localAddress.slice(localAddress.lastIndexOf(":") + 1), 10);
    return port === this.#parts.port() || port === this.tlsPort;
  }

  /** Like isOwnPort(), but also returns false after RINGLET FORWARD, and for a plain port. */
  isAnnounced(session: ClientState): boolean {
    if (!this.admitsClusterClient(session)) return false;
    return this.isOwnPort(session) && !this.forwarded.has(session);
  }

  /** Returns true if a connection is served as by a Redis Cluster node, whatever it sends. */
  isClusterNode(session: ClientState): boolean {
    return this.redirectsAll && this.isAnnounced(session);
  }

  /** Returns true if a connection is served as by one whole server, whatever it sends. */
  isWholeServer(session: ClientState): boolean {
    if (this.forwarded.has(session)) return true;
    const decidesByPort = this.redirectsAll || this.#parts.settings.get("members") !== "";
    return decidesByPort && !this.isOwnPort(session) && !this.onSentinelPort.has(session);
  }
}

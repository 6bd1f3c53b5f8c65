/** Support for Redis Cluster and Redis Sentinel clients, which connect to several members. */
import type { HostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";
import type { Channels } from "../messages/channels.ts";
import type { ClusterMembers } from "../pushes/members-news.ts";
import { ClientPorts, type ClientPortsParts } from "./client-ports.ts";
import type { followLeader } from "./follow-leader.ts";
import { MAX_OPEN_REQUEST_BYTES } from "./open-sentinel.ts";
import type { Redirects } from "./redirects.ts";
import { RefusedClients } from "./refused-clients.ts";
import type { Following, Leading, Replication } from "./replication.ts";
import { ServingMembers } from "./serving-members.ts";
import { Shares } from "./shares.ts";
import type { SlotRedirects, SlotRedirectsParts } from "./slot-redirects.ts";
import { SwitchNews } from "./switch-news.ts";

export interface ClusteringParts extends ClientPortsParts {
  readonly log: Logger;
  readonly store: SlotRedirectsParts["store"];
  readonly hasBackend: boolean;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
  readonly clients: ClientRegistry;
  readonly channels: Channels;
  /** Creates channels that are separate from those of the application. */
  readonly newChannels: () => Channels;
  /** Undefined on a standalone node. */
  readonly members: ClusterMembers | undefined;
  /** Returns the client address that the node advertises, if it has one. */
  readonly clientAddress?: (() => HostPort | undefined) | undefined;
  readonly runId: string;
  /** The cluster name. Undefined on a standalone node. */
  readonly name: string | undefined;
  /** Undefined on a standalone node, which does not load that code. */
  readonly newSlotRedirects: ((parts: SlotRedirectsParts) => SlotRedirects) | undefined;
  /** See CommandSet. */
  readonly followLeader: typeof followLeader | undefined;
}

export class Clustering {
  /** The setting --cluster-enabled. See modeOf() for what a connection sees. */
  readonly isEnabled: boolean;
  readonly serving: ServingMembers;
  readonly ports: ClientPorts;
  readonly refused: RefusedClients;
  readonly shares: Shares;
  /** Undefined on a standalone node. */
  readonly slotRedirects: SlotRedirects | undefined;
  /** Undefined without strict databases, because there is no leader to redirect to. */
  redirects: Redirects | undefined;
  /** Called for each connection that sends a command of Cluster clients. */
  onClusterClient: ((session: ClientState) => void) | undefined;
  readonly news: SwitchNews;
  /** Undefined without strict databases, in which case every node is a master. */
  replication: Replication | undefined;
  readonly #parts: ClusteringParts;
  /** Carries the messages of a Sentinel. Without a Sentinel port, they mix with other messages. */
  readonly #sentinelChannels: Channels;
  /** The connections to a monitored port that have been told that this member is a replica. */
  readonly #sawReplica = new WeakSet<ClientState>();
  #hasAdvised = false;

  constructor(parts: ClusteringParts) {
    const { settings, clients, clientAddress = () => undefined } = parts;
    const ports = new ClientPorts(parts);
    if (ports.redirectsAll) settings.impose("clusterEnabled", true);
    const isEnabled = settings.get("clusterEnabled");
    const serving = new ServingMembers({ ...parts, clientAddress, isEnabled });
    this.#parts = parts;
    this.ports = ports;
    this.serving = serving;
    this.isEnabled = isEnabled;
    this.refused = new RefusedClients({ ...parts, ports });
    const isMixed = ports.answerAs === "any" || ports.answerAs === "plain";
    this.#sentinelChannels = isMixed ? parts.channels : parts.newChannels();
    this.news = new SwitchNews({ ...parts, serving, ports, channels: this.#sentinelChannels });
    this.shares = new Shares({ isEnabled, serving, ports });
    const ring = parts.members?.ring;
    this.slotRedirects =
      ring && parts.newSlotRedirects?.({ ...parts, ring, serving, ports, shares: this.shares });
    parts.members?.onTopology?.(() => this.slotRedirects?.followTopology());
    clients.onAdd(({ session }) => this.#followPort(session));
  }

  /** Undefined on a standalone node. */
  get members(): ClusterMembers | undefined {
    return this.#parts.members;
  }

  /** True if a connected client may switch to another member by itself, and one is ready for it. */
  get hasMovableClients(): boolean {
    const { serving, ports, news } = this;
    const mayUseSentinel = ports.answerAs === "sentinel" || news.isWatched;
    const mayMove = ({ session }: { session: ClientState }) =>
      ports.onDataPort.has(session) && (session.knowsMoved || mayUseSentinel);
    return (
      [...this.#parts.clients].some(mayMove) &&
      serving.cluster().some(({ isSelf, isReady }) => isReady && !isSelf)
    );
  }

  /** Must be called when the client ports are open, with the bound and the advertised TLS port. */
  listening(tlsPort: number | undefined, advertisedTlsPort: number | undefined): void {
    this.ports.tlsPort = tlsPort;
    this.serving.tlsPort = advertisedTlsPort;
    // The first port accepts clients while the others are being opened.
    for (const { session } of this.#parts.clients) this.#followPort(session);
  }

  /** Must be called for each new connection to the Sentinel port, before its first command. */
  noteSentinelClient(session: ClientState): void {
    this.ports.onSentinelPort.add(session);
    session.setHostOnly("sentinel", true);
    if (this.ports.isOpenSentinel(session)) session.limitBeforeLogin(MAX_OPEN_REQUEST_BYTES);
  }

  /** Returns the channels that a connection subscribes to. */
  channelsOf(session: ClientState): Channels {
    return this.ports.onSentinelPort.has(session) ? this.#sentinelChannels : this.#parts.channels;
  }

  /** Returns the mode that INFO and HELLO report to a connection. */
  modeOf(session: ClientState | undefined): "standalone" | "cluster" | "sentinel" {
    if (this.ports.kindOf(session) === "sentinel") return "sentinel";
    return this.isEnabled && this.ports.admitsClusterClient(session) ? "cluster" : "standalone";
  }

  /** Follows the leader of the strict databases from now on. */
  useStrict(strict: StrictKeyspace): void {
    const { serving } = this;
    const { clients, runtime } = this.#parts;
    serving.strict = strict;
    const { redirects, replication } = this.#parts.followLeader!({
      strict,
      clients,
      serving,
      runtime,
    });
    this.redirects = redirects;
    this.replication = replication;
    this.news.follow(strict);
    strict.group.onLeader(() => {
      if (strict.group.leads) this.#closeReplicaClients();
    });
  }

  /**
   * A Sentinel disconnects the clients of a replica that it promotes. StackExchange.Redis relies on
   * that, and otherwise refuses writes until it checks the role again a minute later.
   */
  #closeReplicaClients(): void {
    for (const client of [...this.#parts.clients]) {
      const { session } = client;
      if (this.#sawReplica.has(session) && !this.ports.forwarded.has(session)) client.finish();
    }
  }

  /**
   * Returns the replication state that ROLE, HELLO or INFO is about to report to a connection, or
   * undefined for a master without replicas.
   */
  roleOf(session: ClientState | undefined): Leading | Following | undefined {
    const kind = this.ports.kindOf(session);
    if (kind === "plain") return undefined;
    const map = this.serving.strict?.shards?.map;
    if (map !== undefined && map.own === undefined) return undefined;
    // CLUSTER and SENTINEL describe database 0. If that is a ring database, every member is a master.
    const followsDatabase0 = this.isEnabled || kind === "monitored";
    const view = followsDatabase0 && !this.serving.isLed ? undefined : this.replication?.view;
    if (kind === "monitored" && view?.role === "slave") this.#sawReplica.add(session!);
    return view;
  }

  /** Records that a connection has shown that it understands MOVED. */
  noteClusterClient(session: ClientState): void {
    if (!this.ports.admitsClusterClient(session)) return;
    this.onClusterClient?.(session);
    if (!this.ports.isWholeServer(session)) this.#redirect(session);
  }

  /** Records that a connection has fetched the slots, perhaps for other connections of its host. */
  noteFetched(session: ClientState): void {
    const { members, hasBackend, log } = this.#parts;
    this.onClusterClient?.(session);
    this.slotRedirects?.noteFetched(session);
    if (this.#hasAdvised || this.ports.redirectsAll || members === undefined || hasBackend) return;
    this.#hasAdvised = true;
    log.info(
      "A Cluster client has fetched the slots. It may miss keys or count them twice, unless all members run with --cluster-redirects yes, which also redirects plain clients on the announced ports. See docs/cluster/clients.md.",
      { client: session.facts.remoteAddress },
    );
  }

  /** Routes a connection's commands as those of a new connection, or forwards all of them. */
  resetRouting(session: ClientState, routing: "default" | "forward"): void {
    session.knowsMoved = false;
    session.isMoved = false;
    session.isRedirected = false;
    if (routing === "forward") this.ports.forwarded.add(session);
    else this.ports.forwarded.delete(session);
    this.#followPort(session);
  }

  #followPort(session: ClientState): void {
    if (this.ports.isClusterNode(session)) this.#redirect(session);
  }

  #redirect(session: ClientState): void {
    this.redirects?.note(session);
    this.slotRedirects?.note(session);
  }

  /** Does periodic work. Call this several times a second. */
  tick(): void {
    this.replication?.tick();
    this.news.tick();
    this.slotRedirects?.tick();
  }
}

/**
 * Sets up cluster membership on Node.js. This module is loaded only for members, so that standalone
 * nodes start faster.
 */

import type { Logger } from "../../../base/logger.ts";
import type { SettingValues } from "../../../base/settings/setting-table.ts";
import { SettingError, type Settings } from "../../../base/settings/settings.ts";
import { DEFAULT_CLUSTER_NAME } from "../../../cluster/placement/cluster-options.ts";
import { buildTopology } from "../../../cluster/placement/topology.ts";
import type { Codec } from "../../../codec/codec.ts";
import { type MemberDoors, memberDoors } from "../../../doors/member-doors.ts";
import type { Capability } from "../../../link/capability.ts";
import { type ClusterParts, membership } from "../../../node-lifecycle/membership.ts";
import type { NodeParts } from "../../../node-lifecycle/node.ts";
import { dynomitePeers } from "../../../ring/dynomite/dynomite-peers.ts";
import type { OldDirectory } from "../../../ring/old-directories/decision.ts";
import { Conversions } from "../../../server/conversion/conversions.ts";
import { joinOneServer } from "../../../server/whole-server/one-server.ts";
import type { Persistence } from "../../../store/persistence.ts";
import type { Transport } from "../../../transport/transport.ts";
import { localHostTowards } from "../net/own-address.ts";
import { tcpTransport } from "../net/tcp-transport.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { peerTls } from "../tls/settings.ts";
import { type TlsOptions, tlsTransport } from "../tls/tls.ts";
import { warnVisibly } from "../visible-warning.ts";
import { completeCluster, type IncompleteCluster } from "./complete-cluster.ts";
import { nodeLinkCrypto } from "./link-crypto.ts";
import { requireSecret } from "./require-secret.ts";
import { type WaitingEndpointParts, WaitingEndpoints } from "./waiting-endpoints.ts";

// A stopping member must not load further files, because a deployment may have replaced them.
export { handOverBeforeStop } from "../../../cluster/membership/leaving.ts";
export { followRemoval, leave, leaveOnStop } from "./leave.ts";

export interface MemberParts {
  /**
   * The audiences that tickets may name, which is the cluster name. meet() updates the array,
   * because a joining node learns the name only then.
   */
  readonly audiences: readonly string[];
  /** The TLS configuration of links between members. Undefined without TLS. */
  readonly tls: TlsOptions | undefined;
  readonly membership: NonNullable<NodeParts["cluster"]>;
  readonly doors: MemberDoors;
  /** Resolves if the node must stop because its data directory has gone back in time. */
  readonly oldDirectory: Promise<OldDirectory>;
  readonly Conversions: typeof Conversions;
  readonly joinOneServer: typeof joinOneServer;
  /**
   * Determines the topology before the node is created, from persisted state or by joining a
   * cluster. Resolves to the cluster's defaults, which apply to the settings that are not `given`.
   * For `impliedStrict`, see MeetClusterParts.
   * Rejects with RingletError CANNOT_JOIN or OTHER_CLUSTER.
   */
  meet(
    persistence: Persistence | undefined,
    given: Partial<SettingValues>,
    endpoints: WaitingEndpointParts,
    impliedStrict: string | undefined,
  ): Promise<Partial<SettingValues>>;
  /**
   * Deletes the membership that meet() has just stored. Call it if the data directory turns out to
   * belong to another node, which could otherwise no longer start from it.
   */
  undoMeet(): Promise<void>;
  /** Returns true if the cluster has other members. Throws the same errors as buildTopology(). */
  hasOthers(): boolean;
}

/**
 * Prepares a node's membership. Rejects with SettingError for conflicting settings, or with any
 * error of completeCluster(), requireSecret() and peerTls().
 */
export async function memberOf(
  cluster: IncompleteCluster,
  settings: Settings,
  given: {
    readonly codec: Codec;
    readonly log: Logger;
    readonly capabilities: readonly Capability<unknown>[] | undefined;
    readonly isDynomiteFile: boolean | undefined;
  },
): Promise<MemberParts> {
  const { codec, log, capabilities } = given;
  const options = await completeCluster(cluster, log);
  const warning = requireSecret(options, settings, given.isDynomiteFile);
  if (warning !== undefined) log.warn(warning);
  // An instance has loaded its certificates before it runs a member.
  const tls = cluster.piloted ? undefined : peerTls(settings, log);
  const { piloted } = cluster;
  const transport = piloted?.transport ?? (await transportOf(settings, tls));
  let persisted: ClusterParts["persisted"];
  let undo: (() => Promise<void>) | undefined;
  const common = { options, transport, crypto: nodeLinkCrypto, codec };
  const audiences = [options.name ?? DEFAULT_CLUSTER_NAME];
  let onOldDirectory: ClusterParts["onOldDirectory"];
  const oldDirectory = new Promise<OldDirectory>((resolve) => {
    onOldDirectory = resolve;
  });
  return {
    audiences,
    oldDirectory,
    tls,
    membership: (node) =>
      membership({
        ...common,
        dynomite: dynomitePeers(codec),
        capabilities,
        persisted,
        onOldDirectory,
      })(node),
    doors: memberDoors,
    Conversions,
    joinOneServer,
    meet: async (persistence, explicit, endpoints, impliedStrict) => {
      const { meetCluster } = await import("../../../node-lifecycle/start/meet-cluster.ts");
      const { peersStart } = cluster;
      const waiting = new WaitingEndpoints(settings, endpoints);
      const met = await meetCluster({
        ...common,
        given: explicit,
        impliedStrict,
        runtime: nodeRuntime,
        log,
        warnVisibly: (code, message) => warnVisibly(log, code, message),
        localHostTowards,
        persistence,
        peersStart,
        joined: piloted?.joined,
        onWait: (reason) => waiting.report(reason),
      }).finally(() => waiting.close());
      ({ persisted, undo } = met);
      if (persisted?.topology !== undefined) audiences[0] = persisted.topology.document.cluster;
      return met.defaults;
    },
    undoMeet: async () => undo?.(),
    hasOthers: () =>
      piloted?.hasOthers ??
      (options.join !== undefined || (options.peers ?? buildTopology(options).members).length > 1),
  };
}

/** Returns the transport for links between members: TCP, TLS or WebSockets. */
export async function transportOf(
  settings: Settings,
  tls: TlsOptions | undefined,
): Promise<Transport> {
  const isWebSocket = settings.get("peerTransport") === "websocket";
  if (tls === undefined) {
    if (!isWebSocket) return tcpTransport();
    const { webSocketTransport } = await import("../net/web-socket-transport.ts");
    return webSocketTransport();
  }
  if (!isWebSocket) return tlsTransport(tls);
  throw new SettingError(
    "peerTransport",
    "WebSocket links do not support TLS: remove --peer-tls-cert-file, and encrypt them with a cluster secret",
  );
}

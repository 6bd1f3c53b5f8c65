// Configures connections with Dynomite nodes, which speak only dnode (framing version 1). Covers
// both directions: serving peers that connect to this node, and handling dialled members that turn
// out to be Dynomite nodes.

import { fromLatin1 } from "../../base/latin1.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { FormatSwitch } from "../../cluster/peers/format-switch.ts";
import type { StorageKind } from "../../cluster/peers/peer-admission.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { Readiness } from "../../cluster/peers/readiness.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { NodeCodec } from "../../codec/codec.ts";
import { errorReply } from "../../engine/encoded-replies.ts";
import type { DnodePeers } from "../../link/dnode/dialled-connections.ts";
import type { DnodeOptions } from "../../link/dnode/dnode-options.ts";
import { SESSION_KEY_BYTES } from "../../link/dnode/peer-key.ts";
import {
  dialledKey,
  encryptsFor,
  type PeerSecurity,
  unwrapWith,
} from "../../link/dnode/peer-security.ts";
import type { ServeRequest } from "../../link/dnode/served-connection.ts";
import type { ServedConnectionsOptions } from "../../link/dnode/served-connections.ts";
import type { CatchingUp } from "../catch-up/catch-up-driver.ts";
import type { DnodeKernel } from "./dnode-kernel.ts";
import type { Gossip } from "./gossip.ts";
import type { Heartbeats } from "./heartbeats.ts";

/**
 * Runs a Redis command from a dnode peer and returns the RESP2 reply. If `isForwarded` is true, the
 * command's writes must also be replicated to the other racks of this datacenter.
 */
export type PeerCommandHandler = (
  args: readonly Uint8Array[],
  isForwarded: boolean,
) => Uint8Array | Promise<Uint8Array>;

/**
 * Runs a memcached text protocol request from a dnode peer and returns the reply. The reply is
 * empty if the peer asked for none.
 */
export type PeerItemHandler = (
  request: Uint8Array,
  isForwarded: boolean,
) => Uint8Array | Promise<Uint8Array>;

/** Handlers for requests from dnode peers. They are set by the components that serve clients. */
export interface PeerRequestHandlers {
  onPeerCommand: PeerCommandHandler | undefined;
  onPeerItem: PeerItemHandler | undefined;
  /**
   * Forwards any request, in the backend's own protocol, to a backend that holds all the data.
   * Undefined if the node has no such backend.
   */
  onPassedRequest: ((request: Uint8Array) => Promise<Uint8Array>) | undefined;
}

export interface DnodeParts {
  readonly codec: NodeCodec;
  readonly settings: Settings;
  /**
   * The cluster secret. A dnode peer cannot prove that it knows the secret, so a node that has a
   * secret serves only peers that encrypt their connections.
   */
  readonly secret: string | undefined;
  /** Keys for decrypting dnode connections. If undefined, encrypted connections are closed. */
  readonly security: PeerSecurity | undefined;
  readonly keptBy: StorageKind;
  /** Receives the gossip that dnode peers send. Undefined if gossip is disabled. */
  readonly gossip: Gossip | undefined;
  readonly heartbeats: () => Heartbeats;
  readonly handlers: PeerRequestHandlers;
  readonly format: Pick<FormatSwitch, "dynomiteRefusal">;
  readonly kernel: DnodeKernel;
}

/** Returns the options for serving incoming dnode connections. */
export function servedDnode(parts: DnodeParts): ServedConnectionsOptions {
  const { codec, settings, secret, security, keptBy, gossip, heartbeats, handlers, kernel } = parts;
  const isSecured = secret !== undefined || settings.get("requireEncryption");
  // A peer that can encrypt for this node's key must have been given that key, so it is trusted.
  const isOpen = security !== undefined || !isSecured;
  const mustEncrypt = isSecured || security?.option === "all";
  const payload = { node: "either", server: "redis", memcached: "memcached" } as const;
  const serve: ServeRequest = ({ payload: request, isForwarded }) => {
    const { onPeerCommand, onPeerItem, onPassedRequest } = handlers;
    if (onPassedRequest !== undefined) return onPassedRequest(request);
    const refusal = parts.format.dynomiteRefusal;
    if (keptBy === "memcached" || (keptBy === "node" && !isRedisRequest(request))) {
      if (refusal !== undefined) return fromLatin1(`SERVER_ERROR nothing was done: ${refusal}\r\n`);
      return onPeerItem?.(request, isForwarded) ?? NO_ITEMS;
    }
    if (refusal !== undefined) return errorReply(`ERR nothing was done: ${refusal}`);
    const args = codec.parseRequests(request).commands[0];
    if (args === undefined || onPeerCommand === undefined) return errorReply(NOT_SERVED);
    return onPeerCommand(args, isForwarded);
  };
  return {
    codec,
    serve,
    payload: payload[keptBy],
    gossip: (text, type) =>
      heartbeats().received(text, type) || gossip === undefined || gossip.received(text),
    passesOpenings: settings.get("linkFraming") === "1",
    answerMany(input, send) {
      if (parts.format.dynomiteRefusal !== undefined) return { count: 0, end: 0 };
      const isKernels = keptBy === "node" && handlers.onPeerCommand !== undefined;
      return isKernels ? kernel.answerMany(input, send) : { count: 0, end: 0 };
    },
    unwrapKey: security && unwrapWith(security, codec),
    mustEncrypt,
    limits: { maxPayloadBytes: settings.get("maxFrameBytes") },
    maxWaitingBytes: () => settings.get("maxLinkQueueBytes"),
    maxConnections: () => (isOpen ? settings.get("maxVersion1Connections") : 0),
  };
}

/** Returns true for a RESP array or for PING, the only inline command that nodes send. */
function isRedisRequest([first = 0, second = 0]: Uint8Array): boolean {
  return first === ASTERISK || ((first | CASE) === SMALL_P && (second | CASE) === SMALL_I);
}

const ASTERISK = 42;
const CASE = 32;
const SMALL_P = 112;
const SMALL_I = 105;

const NO_ITEMS = new TextEncoder().encode(
  "SERVER_ERROR this node does not accept memcached requests, and nothing was done: start it with --memcached-listen\r\n",
);
const NOT_SERVED =
  "ERR Dynomite: Dynomite's current state does not allow this request (the node runs no commands now)";

export interface DialledParts {
  readonly dnode?: DnodeOptions | undefined;
  readonly ring: Pick<RingPort, "topology">;
  readonly runtime: Pick<Runtime, "now" | "randomBytes">;
  readonly codec: NodeCodec;
  readonly settings: Settings;
  readonly secret: string | undefined;
  /**
   * Keys for encrypting connections to Dynomite nodes. Undefined if encryption is not configured.
   */
  readonly security: PeerSecurity | undefined;
  readonly log: Logger;
  readonly peers: Peers;
  readonly catchingUp: CatchingUp;
  readonly readiness: Readiness;
  readonly format: Pick<FormatSwitch, "refuseDynomite">;
  /** Where the keys are stored. The kernel's fast paths apply only if the kernel stores them. */
  readonly keptBy: StorageKind;
  readonly kernel: DnodeKernel;
}

/**
 * Maximum number of racks in a datacenter that has a Dynomite node. Dynomite has space for only
 * three responses per request.
 */
const MAX_RACKS_OF_C = 3;

/** Returns the callbacks that handle dialled members that turn out to be Dynomite nodes. */
export function dialledDnode(parts: DialledParts): DnodePeers {
  const { ring, runtime, codec, settings, secret, security, keptBy } = parts;
  const { log, peers, catchingUp, readiness, kernel } = parts;
  const datacenterOf = (link: number) => ring.topology.memberAt(link)!.datacenter;
  const mustEncrypt = secret !== undefined || settings.get("requireEncryption");
  return {
    means(link) {
      const { self, memberAt } = ring.topology;
      if (security === undefined || !encryptsFor(security, self, memberAt(link)!)) {
        return mustEncrypt ? undefined : { key: undefined };
      }
      return { key: dialledKey(security, codec, runtime.randomBytes(SESSION_KEY_BYTES)) };
    },
    farMessagesPerSecond: parts.dnode?.farMessagesPerSecond ?? 0,
    isNear: (link) => datacenterOf(link) === ring.topology.self.datacenter,
    refusal(link) {
      const switched = parts.format.refuseDynomite(link);
      if (switched !== undefined) return switched;
      const { datacenters, hash } = ring.topology;
      const datacenter = datacenterOf(link);
      const { racks } = datacenters.find(({ name }) => name === datacenter)!;
      if (racks.length > MAX_RACKS_OF_C) {
        return `its datacenter ${datacenter} has ${racks.length} racks, and Dynomite overruns its memory with more than ${MAX_RACKS_OF_C}; remove racks, or replace the node`;
      }
      if (hash === "hsieh_signed") {
        return "hash is hsieh_signed, with which some keys have other owners than with Dynomite's hsieh; set another hash on all nodes";
      }
      if (hash === "slot") {
        return "hash is slot, which Dynomite does not have; set another hash on all nodes";
      }
      if (hash !== "murmur3") return undefined;
      return "hash is murmur3, with which Dynomite gives every key to the lowest token; set another hash on all nodes";
    },
    opened(session) {
      const peer = peers.of(session.link)!;
      peers.dnode(peer, session, runtime.now());
      catchingUp.isDynomite(peer);
      if (keptBy === "node" && this.isNear(session.link)) kernel.opened(session);
      readiness.considerPeers();
      readiness.publish();
      log.info("A Dynomite node is up.", { node: memberName(peer.member) });
      peers.tell("up", peer.member);
    },
    closed(session, reason) {
      const peer = peers.of(session.link)!;
      kernel.closed(session);
      peers.dnode(peer, undefined, runtime.now(), reason);
      log.warn("A Dynomite node is down.", { node: memberName(peer.member), reason });
      peers.tell("down", peer.member);
    },
  };
}

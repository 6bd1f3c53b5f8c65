// Sets up gossip with Dynomite nodes: decides which members may receive it, and connects the Gossip
// class to a timer and to the network.

import { isAnywhere } from "../../base/host-port.ts";
import type { Timer } from "../../base/runtime.ts";
import type { Peers } from "../../cluster/peers/peers.ts";
import type { NodeCodec } from "../../codec/codec.ts";
import { DEFAULT_MBUF_BYTES } from "../../codec/dnode-cipher.ts";
import { GossipSender, maxGossipBytes } from "../../link/dnode/gossip-sender.ts";
import { encryptsFor } from "../../link/dnode/peer-security.ts";
import type { LinkHub } from "../../link/hub.ts";
import type { RingParts } from "../ring-parts.ts";
import { Gossip } from "./gossip.ts";

export interface GossipingRing {
  readonly gossip: Gossip;
  start(): void;
  /** Stops gossiping and closes the outgoing gossip connections. */
  close(): void;
}

/** Creates the node's gossip. Returns undefined if gossip is not enabled. */
export function gossipOf(
  parts: RingParts & { readonly codec: NodeCodec },
  peers: Peers,
  hub: () => LinkHub,
): GossipingRing | undefined {
  const { placement, dnode, settings, security, secret, runtime, log, codec, transport } = parts;
  const intervalMs = dnode?.gossipIntervalMs;
  if (intervalMs === undefined) return undefined;
  const { topology } = placement;
  const mustEncrypt = secret !== undefined || settings.get("requireEncryption");
  if (mustEncrypt || security !== undefined) {
    log.warn(
      "Gossip is not sent to members with encrypted connections, because Dynomite nodes could not read it.",
    );
  }
  const isUnknown = isAnywhere(topology.self.address.host);
  if (isUnknown) {
    log.warn(
      "Gossip is not sent, because this node does not know the address at which others reach it. Set dyn_advertise, or an address in dyn_listen.",
      { address: topology.self.address.host },
    );
  }
  let sender: GossipSender | undefined;
  const gossip = new Gossip({
    topology,
    peers,
    runtime,
    log,
    intervalMs,
    maxAheadMs: () => settings.get("maxStampAheadMs"),
    maxTextBytes: maxGossipBytes(dnode?.mbufBytes ?? DEFAULT_MBUF_BYTES),
    send(text, to) {
      if (
        isUnknown ||
        mustEncrypt ||
        (security !== undefined && encryptsFor(security, topology.self, to))
      )
        return;
      sender ??= new GossipSender({
        codec,
        transport,
        dialTimeoutMs: settings.get("dialTimeoutMs"),
        counters: hub().counters.dnode,
      });
      void sender.send(text, to.address, to.datacenter === topology.self.datacenter);
    },
    moved: ({ index, address }) => hub().moveTo(index, address),
  });
  peers.onChange(({ kind, member }) => {
    if (kind !== "up") return;
    if (peers.isUp(member)) gossip.heard();
    else gossip.linked(member);
  });
  let timer: Timer | undefined;
  return {
    gossip,
    start() {
      timer = runtime.every(intervalMs, () => gossip.tick());
    },
    close() {
      timer?.cancel();
      sender?.close();
    },
  };
}

/** Lets a node send the cluster-wide map to external gossip JSON peers. */
import type { Crc32Face } from "../codec/crc32.ts";
import { GossipPeers } from "../gossip/gossip-peers.ts";
import type { Transport } from "../transport/transport.ts";
import type { NodeConfig } from "./membership.ts";
import type { NodeMapParts } from "./node-map.ts";

/** Returns the factory for `NodeParts.gossip`. */
export const gossipPeers =
  (parts: { readonly dial: Transport["dial"]; readonly codec: Crc32Face }) =>
  (node: NodeConfig): NodeMapParts["peers"] =>
  (map) =>
    new GossipPeers({ ...node, ...parts, ...map });

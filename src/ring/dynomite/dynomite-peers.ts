/**
 * Collects the components that a member needs to communicate with Dynomite nodes. Runtimes that
 * cannot reach Dynomite nodes do not import this module, which keeps it out of their bundles.
 */
import type { NodeCodec } from "../../codec/codec.ts";
import { HubConnections, type MakeHubConnections } from "../../link/dnode/hub-connections.ts";
import { gossipOf } from "./dnode-gossip.ts";
import { dialledDnode, servedDnode } from "./dnode-peers.ts";

const connections: MakeHubConnections = (options, hub) => new HubConnections(options, hub);

/** `codec` must be the full codec, because Dynomite nodes use their own ciphers. */
export const dynomitePeers = (codec: NodeCodec) => ({
  codec,
  connections,
  gossipOf,
  dialledDnode,
  servedDnode,
});

export type DynomitePeers = ReturnType<typeof dynomitePeers>;

/**
 * What a member needs to speak with Dynomite nodes. Runtimes that reach none leave it out, and so
 * do their bundles.
 */
import type { Codec } from "../../codec/codec.ts";
import { HubConnections, type MakeHubConnections } from "../../link/dnode/hub-connections.ts";
import { gossipOf } from "./dnode-gossip.ts";
import { dialledDnode, servedDnode } from "./dnode-peers.ts";

const connections: MakeHubConnections = (options, hub) => new HubConnections(options, hub);

/** `codec`: whole, since such nodes have ciphers of their own. */
export const dynomitePeers = (codec: Codec) => ({
  codec,
  connections,
  gossipOf,
  dialledDnode,
  servedDnode,
});

export type DynomitePeers = ReturnType<typeof dynomitePeers>;

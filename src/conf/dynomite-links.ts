// Converts the keys for connections to Dynomite nodes into the options of a member.

import type { DnodeOptions } from "../link/dnode/dnode-options.ts";
import type { PeerConfiguration } from "./configuration.ts";

export function dnodeOf(peers: PeerConfiguration): DnodeOptions {
  const { gossip, gossipIntervalMs, mbufSize, messageRate } = peers;
  return {
    gossipIntervalMs: gossip ? gossipIntervalMs : undefined,
    farMessagesPerSecond: messageRate,
    mbufBytes: mbufSize,
  };
}

/** Returns the settings of Dynomite's link encryption, or undefined if it is off. */
export function securityOf(peers: PeerConfiguration | undefined) {
  if (peers === undefined || peers.secureServerOption === "none") return undefined;
  const { secureServerOption: option, pemKeyFile: keyFile, mbufSize: mbufBytes } = peers;
  return { option, keyFile, mbufBytes };
}

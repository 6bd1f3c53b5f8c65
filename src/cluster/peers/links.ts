/**
 * Creates a ring's link hub, which maintains one session with each other member, from the node's
 * settings.
 */
import type { Settings } from "../../base/settings/settings.ts";
import type { PeerSecurity } from "../../link/dnode/peer-security.ts";
import { LinkHub } from "../../link/hub.ts";
import type { LinkHubOptions } from "../../link/hub-options.ts";
import { memberName } from "../placement/member.ts";
import type { Topology } from "../placement/topology.ts";

export interface LinksParts
  extends Pick<
    LinkHubOptions,
    | "runtime"
    | "transport"
    | "codec"
    | "crypto"
    | "log"
    | "events"
    | "dnodeConnections"
    | "dnode"
    | "dnodePeers"
    | "program"
    | "previousSecret"
  > {
  readonly settings: Settings;
  readonly secret: string | undefined;
  readonly security: PeerSecurity | undefined;
}

/** Creates the hub. The hub does not listen or dial until it is started. */
export function ringLinks(topology: Topology, parts: LinksParts): LinkHub {
  const { settings, security, secret = security?.key.secret, ...others } = parts;
  const hub = new LinkHub({
    ...others,
    self: topology.self.index,
    nameOf: (link) => {
      const member = topology.memberAt(link);
      return member?.isPiloted ? `the owner ${memberName(member)}` : undefined;
    },
    peers: topology.members
      .filter((member) => member !== topology.self)
      .map((member) => ({ link: member.index, address: member.address })),
    ...(secret === undefined ? {} : { secret }),
    requireEncryption: settings.get("requireEncryption"),
    sharesIps: parts.transport.dns !== undefined,
    onlyDnode: settings.get("linkFraming") === "1",
    limits: {
      pingIntervalMs: settings.get("pingIntervalMs"),
      linkTimeoutMs: settings.get("linkTimeoutMs"),
      dialTimeoutMs: settings.get("dialTimeoutMs"),
      handshakeTimeoutMs: settings.get("handshakeTimeoutMs"),
      reconnectMinMs: settings.get("reconnectMinMs"),
      reconnectMaxMs: settings.get("reconnectMaxMs"),
      maxFrameBytes: settings.get("maxFrameBytes"),
      maxLinkQueueBytes: settings.get("maxLinkQueueBytes"),
    },
  });
  settings.onChange("maxLinkQueueBytes", (bytes) => hub.setMaxQueueBytes(bytes));
  return hub;
}

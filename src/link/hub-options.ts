/** The options and dependencies of LinkHub. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Transport } from "../transport/transport.ts";
import type { Capability, CapabilityRegistry } from "./capability.ts";
import type { LinkCrypto } from "./crypto.ts";
import type { DnodePeers } from "./dnode/dialled-connections.ts";
import type { MakeHubConnections } from "./dnode/hub-connections.ts";
import type { ServedConnectionsOptions } from "./dnode/served-connections.ts";
import type { LinkLimits } from "./limits.ts";
import type { LinkEvents, LinkPeer } from "./link.ts";
import type { LinkCodec } from "./opening.ts";

export interface LinkHubOptions {
  readonly runtime: Runtime;
  readonly transport: Transport;
  readonly codec: LinkCodec;
  readonly crypto: LinkCrypto;
  readonly log: Logger;
  readonly events: LinkEvents;
  /** Returns a peer's name for the log. By default, it is the datacenter, rack and token. */
  readonly nameOf?: ((link: number) => string | undefined) | undefined;
  /** This node's link number. */
  readonly self: number;
  /** The peers to dial. Other peers can still connect if events.admit() accepts them. */
  readonly peers: readonly LinkPeer[];
  /**
   * The cluster secret: at least 16 random characters, identical on all nodes. If empty or omitted,
   * there is no secret.
   */
  readonly secret?: string;
  /** The secret that `secret` replaces. Peers may prove either. See also meansNoSecret(). */
  readonly previousSecret?: string | undefined;
  /**
   * If true, a peer is refused unless the session can be encrypted. Otherwise the session opens
   * with a warning.
   */
  readonly requireEncryption?: boolean;
  /** If true, the node reports the IP addresses of its peers, and dials those that peers report. */
  readonly sharesIps?: boolean;
  /** If true, only dnode is used with every peer. Requires both `dnodePeers` and `dnode`. */
  readonly onlyDnode?: boolean;
  /**
   * The capabilities to advertise. Defaults to the built-in capabilities plus those in `program`.
   */
  readonly capabilities?: CapabilityRegistry;
  /** The capabilities registered by the application. */
  readonly program?: readonly Capability<unknown>[] | undefined;
  readonly limits?: Partial<LinkLimits>;
  /**
   * Creates the dnode support that `dnodePeers` and `dnode` need. Omitted in bundles that do not
   * include the dnode code.
   */
  readonly dnodeConnections?: MakeHubConnections | undefined;
  /**
   * Enables outgoing connections to peers that speak only dnode. If omitted, such connections are
   * closed.
   */
  readonly dnodePeers?: DnodePeers | undefined;
  /**
   * Enables incoming connections from peers that speak only dnode. If omitted, such peers are not
   * served.
   */
  readonly dnode?: ServedConnectionsOptions | undefined;
}

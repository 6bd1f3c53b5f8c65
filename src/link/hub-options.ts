/** What a node gives the hub of its links. */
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
  /** Link number of this node. */
  readonly self: number;
  /** Whom to dial; peers that are not among them are taken in if events.admit() does. */
  readonly peers: readonly LinkPeer[];
  /** The cluster secret: at least 16 random characters, the same on all nodes. Empty or left out: none. */
  readonly secret?: string;
  /** Refuses peers with which a session could not be encrypted; without it, such a session is open, with a warning. */
  readonly requireEncryption?: boolean;
  /** Speaks version 1 alone with every peer; both of dnodePeers and version1 are needed then. */
  readonly onlyDnode?: boolean;
  /** What this node advertises; by default all that this build has, and what its program has registered. */
  readonly capabilities?: CapabilityRegistry;
  /** What the program has registered. */
  readonly program?: readonly Capability<unknown>[] | undefined;
  readonly limits?: Partial<LinkLimits>;
  /** What dnodePeers and version1 need; left out: this program has no code for such peers. */
  readonly dnodeConnections?: MakeHubConnections | undefined;
  /** Dials peers that speak no more than version 1, too; left out: it gives such connections up. */
  readonly dnodePeers?: DnodePeers | undefined;
  /** Serves peers that dial this node and speak no more than version 1; left out: nobody does. */
  readonly dnode?: ServedConnectionsOptions | undefined;
}

/** What RingCommands works with. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { CodeOf } from "../store/commands/scripting/by-digest.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import type { RingPort } from "./ring-api.ts";
import type { ServedItems, ServerKeys } from "./server-interfaces.ts";

export interface RingCommandsParts {
  readonly port: RingPort;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  /** How long a request may take, in ms. */
  readonly requestTimeoutMs: () => number;
  /** After how many ms the next replica is asked beside those that have not answered a read. */
  readonly waitMs: () => number;
  /** Longest frame between members, in bytes. */
  readonly maxFrameBytes: () => number;
  /** How many writes of other nodes are remembered, so that none is run twice. */
  readonly rememberedWrites: () => number;
  /** Gives long commands their time, those of others too; by default it is for these alone. */
  readonly slicer?: Slicer | undefined;
  /** The scripts that this node knows; left out: none. */
  readonly codeOf?: CodeOf | undefined;
  /** What a server behind the node keeps; without it the store of this process keeps the keys. */
  readonly server?: ServerKeys | undefined;
  /** What a memcached server behind the node keeps; nothing else is served then. */
  readonly items?: ServedItems | undefined;
}

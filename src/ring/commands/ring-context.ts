/** The dependencies that the classes which run commands in a ring share. */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { CommandTable, LocalCommands } from "./local-commands.ts";
import type { EmbeddedCopy } from "./requests/embedded-copy.ts";
import type { OwnCopy } from "./requests/own-copy.ts";
import type { SoleReplica } from "./sole-replica.ts";

export interface RingContext {
  readonly port: RingPort;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly local: LocalCommands;
  readonly embedded: EmbeddedCopy;
  readonly sole: SoleReplica;
  /** This node's copy of the keys: `embedded`, or the backend in proxy mode. */
  readonly own: OwnCopy;
  /** The commands that clients may send. */
  readonly commands: CommandTable;
  /** Returns the request timeout in ms. */
  readonly requestTimeoutMs: () => number;
  readonly maxFrameBytes: () => number;
  readonly maxChangeBytes: () => number;
  readonly waitMs: () => number;
}

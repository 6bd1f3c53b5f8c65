/** The dependencies of RingCommands. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { RingPort } from "../cluster/ring-api.ts";
import type { CodeOf } from "../commands/scripting/by-digest.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import type { ServedItems, ServerKeys } from "./server-interfaces.ts";

export interface RingCommandsParts {
  readonly port: RingPort;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  /** The request timeout in milliseconds. */
  readonly requestTimeoutMs: () => number;
  /** The delay in milliseconds after which an unanswered read is also sent to the next replica. */
  readonly waitMs: () => number;
  /** The maximum size of a frame between members, in bytes. */
  readonly maxFrameBytes: () => number;
  /** The maximum size of all writes of a transaction, in bytes. */
  readonly maxChangeBytes: () => number;
  /** The number of writes from other nodes that are remembered, so that no write runs twice. */
  readonly rememberedWrites: () => number;
  /**
   * Schedules long commands, and may be shared with other components. By default, RingCommands uses
   * its own slicer.
   */
  readonly slicer?: Slicer | undefined;
  /** Looks up the scripts that this node knows. If omitted, there are no scripts. */
  readonly codeOf?: CodeOf | undefined;
  /** Counts a failed call of a forwarded script. `reply` is the start of the error reply. */
  readonly countScriptFailure?: ((name: string, reply: Uint8Array) => void) | undefined;
  /** The keys in the backend, in proxy mode. If omitted, the embedded store holds the keys. */
  readonly server?: ServerKeys | undefined;
  /** The items in a memcached backend. If set, nothing else is served. */
  readonly items?: ServedItems | undefined;
}

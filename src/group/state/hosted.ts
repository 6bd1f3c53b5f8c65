/** The interfaces through which applications use the state machines of a Raft group. */
import type { Runtime } from "../../base/runtime.ts";
import type { LogIndex } from "../../raft/position.ts";
import type { Machine, MachineIdentity, MachineKind } from "./machine.ts";
import type { Version } from "./version.ts";

/** Opens the state machines of a group. */
export interface MachineHost {
  /** The reason why the group is unavailable, if this node knows of one. */
  readonly unavailableReason?: string | undefined;
  /**
   * Opens the state machine with this name, and creates it if it does not exist. Resolves when this
   * node has the machine, which is immediate after the first time. Rejects with GROUP_TYPE_MISMATCH
   * if the name has a different kind or type, GROUP_UNKNOWN_KIND, GROUP_CLOSED, or the signal's
   * reason.
   */
  open<M extends Machine>(
    kind: MachineKind<M>,
    identity: Omit<MachineIdentity, "kind">,
    options?: WaitOptions,
  ): Promise<Hosted<M>>;
}

export interface Hosted<M extends Machine> {
  /** The state after all commands up to `version`. Installing a snapshot replaces this object. */
  readonly machine: M;
  /** The index of the last log entry that this node has applied. */
  readonly version: LogIndex;
  /** True if the group has a leader and this node has completed its initial catch-up. */
  readonly isOnline: boolean;
  /**
   * Proposes a command, which every member applies once, after the commands proposed earlier on
   * this node. Resolves when this node has applied it. Rejects with a GroupError, whose `outcome`
   * says whether the command may still be applied.
   */
  propose(command: Uint8Array, options?: WaitOptions): Promise<Done>;
  /**
   * Resolves when the local machine includes every command that was acknowledged on any node before
   * the call.
   */
  catchUp(options?: WaitOptions): Promise<void>;
  /** Calls `listener` for each event. Returns a function that unsubscribes. */
  watch(listener: (event: HostedEvent) => void): () => void;
  /** Keeps the process of a shared node alive while a caller waits for events. */
  readonly holdProcess?: Runtime["holdProcess"];
}

export interface Done {
  /**
   * The version of the command. It includes all of the command's changes and precedes all later
   * changes.
   */
  readonly version: Version;
  readonly answer: Uint8Array;
}

export type HostedEvent =
  /**
   * Commands were applied to this machine or to another machine in its group, and `version` has
   * advanced.
   */
  | { readonly type: "applied" }
  /** A snapshot was installed, and `machine` is a new object. */
  | { readonly type: "replaced" }
  | { readonly type: "online" }
  | { readonly type: "offline" }
  | { readonly type: "closed" };

export interface WaitOptions {
  /** Aborts the wait. A command that was already proposed may still be applied. */
  readonly signal?: AbortSignal | undefined;
}

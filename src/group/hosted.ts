/** A machine of a group, as the programs of one node see it. */
import type { LogIndex } from "../raft/position.ts";
import type { Machine, MachineIdentity, MachineKind } from "./machine.ts";
import type { Version } from "./version.ts";

/** What a group does for those who use its machines. */
export interface MachineHost {
  /** What is missing while the group decides nothing, as far as this node knows. */
  readonly unavailableReason?: string | undefined;
  /**
   * The machine of that name, which is made where there is none. Resolves when this node has it, at once after the first time. Rejects
   * with GroupError GROUP_TYPE_MISMATCH where the machine of that name is another one, GROUP_UNKNOWN_KIND, GROUP_CLOSED, or the signal's
   * reason.
   */
  open<M extends Machine>(
    kind: MachineKind<M>,
    identity: Omit<MachineIdentity, "kind">,
    options?: WaitOptions,
  ): Promise<Hosted<M>>;
}

export interface Hosted<M extends Machine> {
  /** As all commands up to `version` have made it. Another object after a state was taken over from another member. */
  readonly machine: M;
  /** Index of the last entry of the group's log that was applied here. */
  readonly version: LogIndex;
  /** Whether the group has a leader, and this node what that one had committed when it was heard of. */
  readonly isOnline: boolean;
  /**
   * Has a command done by all members, once, behind those that were proposed here before. Resolves when it is done here, at `version`.
   * Rejects with GroupError: its `outcome` says whether it may still be done.
   */
  propose(command: Uint8Array, options?: WaitOptions): Promise<Done>;
  /** Resolves when the machine is here as new as anything that was answered anywhere before this call. */
  catchUp(options?: WaitOptions): Promise<void>;
  /** Calls `listener` for everything that happens to it, until the function is called that this returns. */
  watch(listener: (event: HostedEvent) => void): () => void;
}

export interface Done {
  /** Where the command lies: behind all that it has changed, and in front of what others changed later. */
  readonly version: Version;
  readonly answer: Uint8Array;
}

export type HostedEvent =
  /** Commands were done, of this machine or others of its group: `version` is a later one. */
  | { readonly type: "applied" }
  /** `machine` is another object now. */
  | { readonly type: "replaced" }
  | { readonly type: "online" }
  | { readonly type: "offline" }
  | { readonly type: "closed" };

export interface WaitOptions {
  /** Ends the waiting; a command that was proposed may still be done. */
  readonly signal?: AbortSignal | undefined;
}

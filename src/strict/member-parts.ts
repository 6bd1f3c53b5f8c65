/** The dependencies and options of a StrictMember. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { GroupLinks } from "../group/links/links.ts";
import type { MemberLabel, WhoNow } from "../group/membership/who.ts";
import type { GroupSettings } from "../group/own-settings.ts";
import type { Entry } from "../raft/entry.ts";
import type { Raft } from "../raft/raft.ts";
import type { TrapGuard } from "../store/kernel/trap-guard.ts";
import type { StrictStore } from "./disk/strict-store.ts";
import type { StrictMachine } from "./machine/machine.ts";
import type { OwnedSlots } from "./shards/owned-slots.ts";

export interface MemberParts {
  /** The group's display name. `fullName` identifies the group on links and on disk. */
  readonly name: string;
  readonly fullName: string;
  readonly links: GroupLinks;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: GroupSettings;
  readonly who: WhoNow;
  /** See MemberLabel. By default, messages show only the name. */
  readonly labelOf?: MemberLabel | undefined;
  /** See RingPort.withBadLinks(). */
  readonly withBadLinks?: (reason: string) => string;
  /** Returns true while this node is in no shard, and so has no group. */
  readonly isSpare?: () => boolean;
  /** Returns the number of this member's shard. Omitted without shards. */
  readonly shard?: () => number | undefined;
  /** Returns the slots with which a shard begins. Omitted without shards. */
  readonly firstSlots?: (() => OwnedSlots | undefined) | undefined;
  readonly machine: StrictMachine;
  /** Undefined if nothing is persisted. The data then survives only while a majority is running. */
  readonly store: StrictStore | undefined;
  /** A fixed limit for the log, in bytes. By default, the limits follow the size of the data. */
  readonly maxLogBytes?: number;
  /** The maximum size of a message between members. By default there is no limit. */
  readonly maxFrameBytes?: number;
  /** Stops the node at an entry that cannot be applied. If omitted, only the member stops. */
  readonly traps?: Pick<TrapGuard, "explain" | "stop" | "failure">;
  /** The newest log version that this member announces. Defaults to the latest version. */
  readonly maxLogVersion?: number;
  /** Returns true while this member postpones the switch to a newer log version. */
  readonly postpones?: () => boolean;
  /** Returns the number of databases that the state should have. If omitted, it stays at 16. */
  readonly wantedDatabases?: (() => number) | undefined;
}

/** The hooks through which a member takes part in the splits of shards. See split/splits.ts. */
export interface MemberSplits {
  /** Called before the log is loaded, and when the member has started. */
  prepare(): Promise<void>;
  started(): void;
  /** True while the log is a copy of another shard's log. */
  readonly isCopy: boolean;
  /** Returns true if the leader holds a batch back, and will pass it to appendHeld(). */
  holds(batch: Uint8Array): boolean;
  /** Returns true if this member must not apply a committed entry, because its log forks there. */
  stopsAt(entry: Entry & { kind: "command" }): boolean;
  /** Returns false if a member must not get a snapshot, because its log has forked. */
  mayCopyTo(place: string): boolean;
  /** Called whenever the Raft member's pending work is processed. */
  step(raft: Raft): void;
  tick(): void;
}

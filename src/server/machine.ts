// The interface through which a member of `ringlet serve --members` reaches the other members of
// its machine. A client of the shared port cannot choose its member, so all must behave alike.

import type { LogLevel } from "../base/logger.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import type { WantedChange } from "../cluster/membership/messages.ts";
import type { Member } from "../cluster/placement/member.ts";
import type { RepairOutcome } from "../ring/anti-entropy/anti-entropy.ts";

/** A planned change of members, or the hash function to switch to. */
export type Plan = WantedChange | string;

export interface RepairReport extends Omit<RepairOutcome, "member"> {
  readonly member: Pick<Member, "address">;
}

export interface Machine {
  /** The `maxmemory` of the machine. The member's own setting holds its share. */
  readonly maxMemoryBytes: number;
  /** The number by which this member divides the memory of the machine. */
  readonly memoryDivisor: number;
  /** False while the members load their data or import Redis's files. */
  readonly isOpen: boolean;
  /** The client port that the members share. */
  readonly publicPort: number;
  /** Applies changes to this member, with its share of `maxmemory`. Throws SettingError. */
  apply(changes: Partial<SettingValues>): void;
  /** Sends changes to all members. Resolves to the running members that have not confirmed them. */
  share(changes: Partial<SettingValues>): Promise<number[]>;
  /** Sets the log level of all processes. They have applied it when a later share() resolves. */
  shareLogLevel(level: LogLevel): void;
  /** Stores a plan on the other members, because its commit may arrive at any of them. */
  sharePlan(plan: Plan): Promise<void>;
  /** Repairs the ranges of the other members. A member that fails has an outcome that says so. */
  repairOthers(): Promise<RepairReport[]>;
}

/** What a member of the strict databases is made of. */
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { GroupLinks } from "../group/links.ts";
import type { GroupSettings } from "../group/own-settings.ts";
import type { WhoNow } from "../group/who.ts";
import type { TrapGuard } from "../store/kernel/trap-guard.ts";
import type { StrictStore } from "./disk/strict-store.ts";
import type { StrictMachine } from "./machine.ts";

export interface MemberParts {
  /** Under which it is known to people, and on links and disks. */
  readonly name: string;
  readonly fullName: string;
  readonly links: GroupLinks;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: GroupSettings;
  readonly who: WhoNow;
  readonly machine: StrictMachine;
  /** Undefined: the data lives as long as a majority does. */
  readonly store: StrictStore | undefined;
  /** Bytes of the log from which on it is shortened, to half. */
  readonly maxLogBytes?: number;
  /** Stops the node at an entry that cannot be applied; left out: only the member leaves. */
  readonly traps?: Pick<TrapGuard, "explain" | "stop" | "failure">;
  /** The newest log version that this member announces; left out: the latest. */
  readonly maxLogVersion?: number;
}

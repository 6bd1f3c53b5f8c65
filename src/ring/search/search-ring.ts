/** The interfaces through which search on a ring uses the ring and the search engine. */

import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { RingLinks } from "../../cluster/peers/ring-links.ts";
import type { Placement } from "../../cluster/placement/placement.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import type { OPERATIONS } from "../../search/commands/operations.ts";
import type { SearchEngine } from "../../search/engine.ts";
import type { coveredKeys } from "../../search/table/documents.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import type { CatchingUp } from "../catch-up/catch-up-driver.ts";
import type { RingCommands } from "../ring-commands.ts";

export interface SearchRing extends RingPort, Pick<RingLinks, "onMembers"> {
  readonly placement: Placement;
  /** Reports each new version of the topology. */
  readonly keeper?: { onChange(listener: () => void): unknown } | undefined;
  /** Copies the writes that this node has missed from other replicas. */
  readonly missedWrites: Pick<CatchingUp, "hurry" | "heardAt" | "copyFrom" | "awaitsCopyFrom">;
  /** Returns true if this node has writes that it could not send to a member yet. */
  owesWrites(member: Member): boolean;
  /** Sends the queued writes to the other members now. */
  flushLinks(): void;
}

/** The dependencies that all parts of search on a ring share. */
export interface MemberParts {
  readonly ring: SearchRing;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly settings: Settings;
  readonly log: Logger;
  readonly slicer: Slicer;
}

/** What queries need. It is passed in, so that a member without search does not bundle it. */
export interface EngineParts {
  readonly engine: SearchEngine;
  readonly operations: typeof OPERATIONS;
  readonly coveredKeys: typeof coveredKeys;
  readonly commands: Pick<RingCommands, "run">;
}

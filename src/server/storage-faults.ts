// Why a node cannot store writes. INFO, the metrics, the log and the health report all ask here.

import { isFull } from "../store/fullness.ts";
import { memoryUse } from "./memory-use.ts";
import type { CommandHost } from "./session-command.ts";

type StoringNode = Pick<CommandHost, "store" | "strict" | "ring" | "settings">;

export const hasDiskFailure = ({ store, strict }: StoringNode): boolean =>
  store.refusal !== undefined || strict?.group.hasDiskFailure === true;

/** Returns true if any database refuses writes for lack of memory. */
export const isOutOfMemory = ({ store, strict, ring }: StoringNode): boolean =>
  (ring?.ring.missedWrites.isOutOfMemory ?? isFull(store)) ||
  strict?.isFull === true ||
  store.containerLimit?.isFull === true;

/** Returns true if the node is out of memory, and the limit is that of its container. */
export const isContainerFull = (node: StoringNode): boolean =>
  isOutOfMemory(node) && memoryUse(node).limit === "container";

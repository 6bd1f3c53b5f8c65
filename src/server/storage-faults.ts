// Why a node cannot store writes. INFO, the metrics, the log and the health report all ask here.

import { isFull } from "../store/fullness.ts";
import type { CommandHost } from "./session-command.ts";

type StoringNode = Pick<CommandHost, "store" | "strict" | "ring">;

export const hasDiskFailure = ({ store, strict }: StoringNode): boolean =>
  store.refusal !== undefined || strict?.group.hasDiskFailure === true;

/** Returns true if any database refuses writes for lack of memory. */
export const isOutOfMemory = ({ store, strict, ring }: StoringNode): boolean =>
  (ring?.ring.missedWrites.isOutOfMemory ?? isFull(store)) ||
  strict?.isFull === true ||
  store.containerLimit?.isFull === true;

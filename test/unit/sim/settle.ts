// Lets simulator tests wait for pending promises.

import { eventLoopTurns } from "../../../src/runtime/node/turns.ts";

/** Resolves when all promises that can settle now have settled. */
export const settle = eventLoopTurns();

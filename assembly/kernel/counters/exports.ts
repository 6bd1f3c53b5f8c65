// The kernel's exports for the commands that the host computes. See src/commands/shares.ts.

export { writeCounterField } from "../types/counter-elements";
export { writeCounterString, writesShares } from "../table/counter-strings";
export { counterTag } from "./record";

// The kernel's exports for the commands that the host computes. See src/store/commands/shares.ts.

export { writeCounterField } from "./elements";
export { writeCounterString, writesShares } from "./strings";

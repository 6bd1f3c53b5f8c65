import { allCommands } from "../server/all-commands.ts";

/** What simulated nodes say of their processes. */
const NODE_FACTS = {
  version: "0.0.0-sim",
  platform: "sim",
  processId: 1,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
};

export const SERVED = { facts: NODE_FACTS, commands: allCommands };

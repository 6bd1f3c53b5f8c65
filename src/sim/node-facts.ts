// The process metadata and the command set of simulated nodes.

import { allCommands } from "../server/all-commands.ts";

/** Fixed values that simulated nodes report about their process. */
const NODE_FACTS = {
  version: "0.0.0-sim",
  platform: "sim",
  processId: 1,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
};

export const SERVED = { facts: NODE_FACTS, commands: allCommands };

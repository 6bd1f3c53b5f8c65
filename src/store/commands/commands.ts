// The list of all keyspace commands. The build collects them from the exports of the files in each
// command family's folder (tools/commands.mjs).

import { found } from "../generated/commands.ts";
import type { Command } from "./command.ts";

export const commands: readonly Command[] = found;

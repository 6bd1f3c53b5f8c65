// Every command of the keyspace: what the files in the folders of the families export. The build
// looks for them (tools/commands.mjs).

import { found } from "../generated/commands.ts";
import type { Command } from "./command.ts";

export const commands: readonly Command[] = found;

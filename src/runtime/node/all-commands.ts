/**
 * The full command set on Node.js, with scripting and the RDB value format. Simple in-memory nodes
 * load it on demand.
 */
import { allCommands } from "../../server/all-commands.ts";
import type { CommandSet } from "../../server/command-set.ts";
import { nodeScripts } from "./lua.ts";

export { redisValues } from "../../store/rdb/redis-values.ts";

export const nodeCommands: CommandSet = { ...allCommands, scripts: nodeScripts };

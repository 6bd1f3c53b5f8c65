/** Every command of a node on Node.js, with what only some of them need: few nodes of tests load it. */
import { allCommands } from "../../server/all-commands.ts";
import type { CommandSet } from "../../server/command-set.ts";
import { nodeScripts } from "./lua.ts";

export { redisValues } from "../../store/rdb/redis-values.ts";

export const nodeCommands: CommandSet = { ...allCommands, scripts: nodeScripts };

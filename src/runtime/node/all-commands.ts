/**
 * The full command set on Node.js, with scripting, search and the RDB value format. Simple
 * in-memory nodes load it on demand.
 */
import { withBatches } from "../../rdb/dump-batches.ts";
import { redisValues } from "../../rdb/redis-values.ts";
import { allCommands } from "../../server/all-commands.ts";
import type { CommandSet } from "../../server/command-set.ts";
import { makeSearch } from "../../server/search-commands.ts";
import type { ValueFormat } from "../../store/value-format.ts";
import { timerOf } from "./fake-timers.ts";
import { nodeRuntime } from "./node-runtime.ts";
import * as real from "./real-time.ts";
import { nodeScripts } from "./wasm/lua.ts";
import { loadRdbModule } from "./wasm/rdb.ts";
import { loadSearchModule, loadStemmers } from "./wasm/search.ts";

export { redisValues };

/** A value that waits for its reader must not keep the process of a closed node running. */
const after = (delayMs: number, task: () => void) =>
  timerOf(real.setTimeout(task, delayMs).unref(), real.clearTimeout);

/** Returns a value format with DUMPPART and a faster MDUMP. It has a state, so each node needs its own. */
export const nodeValues = (admits?: (bytes: number) => boolean): ValueFormat =>
  withBatches(redisValues, loadRdbModule, { ...nodeRuntime, after }, admits);

export const nodeCommands: CommandSet = {
  ...allCommands,
  scripts: nodeScripts,
  search: (dispatcher) => makeSearch(dispatcher, loadSearchModule, loadStemmers),
};

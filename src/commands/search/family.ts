// Metadata shared by the commands on search indexes. The search engine implements all of them.

import { LOG_VERSION } from "../../base/log-version.ts";
import { type Call, type Command, CommandError, NO_KEYS } from "../../store/command.ts";
import { OF_SERVERS } from "../../store/other-engines.ts";
import type { SearchHooks } from "../../store/search/search-hooks.ts";

export interface SearchRunner extends SearchHooks {
  run(call: Call, command: Command): void;
  /** Returns true if a reply of FT._DUMP has what a command defines. */
  isInDump(words: readonly string[], dump: readonly string[][]): boolean;
}

export const READING = {
  flags: ["readonly"],
  keys: NO_KEYS,
  group: "search",
  since: "8.0.0",
  complexity: "O(1)",
  logVersion: LOG_VERSION.jsonAndSearch,
  ring: { overAll: true, format: "jsonAndSearch" },
  redisServer: { notInRing: { because: `each backend has its own indexes. ${OF_SERVERS}` } },
  run(this: Command, call) {
    const runner = call.store.search as SearchRunner | undefined;
    if (runner === undefined) {
      throw new CommandError(call.store.advice?.loadFailure?.("search") ?? NO_SEARCH);
    }
    runner.run(call, this);
  },
} as const satisfies Partial<Command>;

export const QUERYING = { ...READING, readsIndex: true } as const satisfies Partial<Command>;

/** Listing needs no ring format, so that a backup does not make the cluster switch. */
export const LISTING = { ...READING, ring: { overAll: true } } as const satisfies Partial<Command>;

export const REMOVING = {
  ...READING,
  flags: ["write"],
  notReplayable: "indexes exist only on the server",
} as const satisfies Partial<Command>;

export const ADDING = {
  ...REMOVING,
  flags: ["write", "denyoom"],
} as const satisfies Partial<Command>;

const NO_SEARCH =
  "ERR this node has no search engine; nothing was run. In a Worker, import { search } from 'ringlet/search' and pass it as the option `search`";

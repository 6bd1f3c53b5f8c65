// SHUTDOWN: stops the node. A node with --data always persists its data first, with or without
// SAVE. SHUTDOWN SAVE also writes the RDB file in `dir`, and fails if there is nothing to save to.

import { CommandError, NO_KEYS, syntaxError } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";
import { hasStorage } from "./saving.ts";

export const shutdown: SessionCommand = {
  name: "shutdown",
  arity: -1,
  syntax: "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
  flags: ["admin", "noscript", "loading", "stale", "no_multi", "allow_busy"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
  complexity: "O(1)",
  summary:
    "Stops the node after answering pending commands. Without a data directory or a bucket, its data is lost.",
  redisServer: { way: "local" },
  run({ host, session, args }) {
    const options = new Set<string>();
    for (let i = 1; i < args.length; i++) options.add(args.word(i));
    for (const option of options) if (!OPTIONS.has(option)) throw syntaxError();
    if (options.has("abort")) {
      throw options.size > 1 ? syntaxError() : new CommandError("ERR No shutdown in progress.");
    }
    const { rdbFile } = host.state;
    if (options.has("save")) {
      if (options.has("nosave")) throw syntaxError();
      if (rdbFile === undefined && !hasStorage(host)) throw new CommandError(NOT_PERSISTED);
    }
    if (host.shutdown === undefined) {
      throw new CommandError("ERR clients are not allowed to shut down this node");
    }
    const stop = () => {
      session.closing = true;
      host.shutdown!();
    };
    if (rdbFile !== undefined && options.has("nosave")) rdbFile.isSaveDeclined = true;
    if (rdbFile === undefined || !options.has("save")) return void stop();
    return rdbFile.request("last").then((error) => {
      if (error !== undefined && !options.has("force")) {
        return (reply) => reply.error(`${error}. The node keeps running`);
      }
      stop();
      return () => {};
    });
  },
};

const NOT_PERSISTED =
  "ERR nothing can be saved: this node has no data directory (--data), and keeps running. Use SHUTDOWN NOSAVE to stop it";

/** NOW has no effect, because there are no replicas to wait for. FORCE ignores a failed save. */
const OPTIONS: ReadonlySet<string> = new Set(["nosave", "save", "now", "force", "abort"]);

// RINGLET SHARD: splits a strict shard while the cluster is running.

import { RingletError } from "../../../base/errors.ts";
import { CommandError } from "../../../store/command.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const shard: SessionCommand = subcommand(
  RINGLET,
  {
    name: "shard",
    arity: -3,
    syntax: "<SPLIT shard:integer | CANCEL>",
    since: "1.0.0",
    flags: ["admin", "noscript", "loading", "stale"],
    summary:
      "Starts to move half of a strict shard's slots to a new shard of spare members, or cancels that.",
  },
  ({ host, args, inTransaction }) => {
    if (inTransaction) throw new CommandError("ERR RINGLET SHARD is not possible in a transaction");
    const isSplit = args.word(2) === "split" && args.length === 4;
    const number = isSplit ? args.text(3).trim() : "";
    if (isSplit ? !/^\d{1,5}$/.test(number) : args.word(2) !== "cancel" || args.length !== 3) {
      throw new CommandError(
        "ERR use RINGLET SHARD SPLIT <number of the shard> or RINGLET SHARD CANCEL; nothing was changed",
      );
    }
    const shards = host.strict?.shards;
    if (shards === undefined) {
      throw new CommandError(
        `ERR there are no strict shards, and nothing was changed. ${host.runtime.advice?.useShards ?? "Only a cluster that was created with --strict-shards, or with --members and --strict, can split. Create such a cluster, and copy the data with ringlet snapshot export and import"}`,
      );
    }
    return (isSplit ? shards.split(Number(number)) : shards.splits.cancel()).then(
      () => (reply) => reply.ok(),
      (error: unknown) => {
        if (!(error instanceof RingletError)) throw error;
        return (reply) => reply.error(`${error.code} ${error.message}`);
      },
    );
  },
);

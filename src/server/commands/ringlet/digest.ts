// RINGLET DIGEST: returns a hash of this node's data, for comparison with other replicas.

import { CommandError } from "../../../store/command.ts";
import { tableDigest } from "../../../store/replication/table-digest.ts";
import { type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const digest: SessionCommand = subcommand(
  RINGLET,
  {
    name: "digest",
    arity: 2,
    shards: "first",
    since: "1.0.0",
    complexity: "O(N) where N is the number of entries on the node.",
    flags: ["admin", "noscript", "loading", "stale"],
    summary:
      "Returns a digest of each non-empty database on this node. Replicas with the same data have the same digest.",
  },
  ({ host, reply }) => {
    const { keyspaces, backend } = host;
    if (backend !== undefined) {
      throw new CommandError(
        "ERR the backend stores the data in proxy mode: request a digest from the backend",
      );
    }
    const digests = keyspaces.used
      .map(({ index }) => ({ index, value: tableDigest(keyspaces.storeOf(index), index) }))
      .filter(({ value }) => value !== 0n);
    reply.map(digests.length);
    for (const { index, value } of digests) {
      reply.integer(index);
      reply.bulk(value.toString(16).padStart(16, "0"));
    }
  },
);

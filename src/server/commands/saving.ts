// SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE. A node with --data persists every change automatically,
// so these commands sync or rewrite its files. On a node with Redis's `dir` or `dbfilename`, SAVE
// and BGSAVE also write the RDB file, and LASTSAVE describes that file. If a bucket is the data's
// home, SAVE waits for the upload and replaces missing objects. BGSAVE also replaces changed
// objects, in a home or a backup.

import type { LaterReply } from "../../engine/kernel-driver.ts";
import { CommandError, NO_KEYS, syntaxError } from "../../store/command.ts";
import type { PersistedTable } from "../../store/disk/persisted-table.ts";
import type { CommandHost, SessionCommand } from "../session-command.ts";
import { syncWithOthers } from "../sync-disks.ts";
import { lastSaveSeconds } from "./info/persistence.ts";

const FAMILY = {
  flags: ["admin", "noscript", "no_async_loading"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
} as const;

function requireDisk({ persisted, runtime }: CommandHost): PersistedTable {
  if (persisted !== undefined) return persisted;
  throw new CommandError(
    `ERR nothing can be saved: ${runtime.advice?.notPersisted ?? "this node has no data directory (--data)"}`,
  );
}

/** Returns true if the node stores its writes on a disk or in a home. */
export const hasStorage = ({ persisted, state }: CommandHost): boolean =>
  (persisted ?? state.bucket?.home) !== undefined;

export const save: SessionCommand = {
  ...FAMILY,
  name: "save",
  arity: 1,
  flags: [...FAMILY.flags, "no_multi"],
  complexity: "O(N) where N is the size of the data, or without --dir of the unsynced writes.",
  summary: "Syncs all writes to disk, and with --dir writes the RDB file.",
  run: ({ host }) => {
    const { rdbFile } = host.state;
    if (rdbFile === undefined && !hasStorage(host)) requireDisk(host);
    const saves = [
      rdbFile?.request("finish"),
      hasStorage(host) ? syncWithOthers(host) : undefined,
      checkHome(host),
    ];
    return replyAfter(
      Promise.all(saves).then((errors) => errors.find(Boolean)),
      "OK",
    );
  },
};

async function checkHome({ state: { bucket } }: CommandHost): Promise<string | undefined> {
  if (bucket?.home === undefined || (await bucket.check(0))) return undefined;
  return "ERR the bucket could not be checked, and may lack data. See the log of the node";
}

async function replyAfter(outcome: Promise<string | undefined>, success: string): LaterReply {
  const error = await outcome;
  return (reply) => (error === undefined ? reply.simple(success) : reply.error(error));
}

export const bgsave: SessionCommand = {
  ...FAMILY,
  name: "bgsave",
  arity: -1,
  syntax: "[SCHEDULE]",
  complexity: "O(1)",
  summary: "Like SAVE, but replies without waiting for the result.",
  run({ host, args, reply, inTransaction }) {
    if (args.length > 2 || (args.length === 2 && args.word(1) !== "schedule")) throw syntaxError();
    const { rdbFile } = host.state;
    if (rdbFile === undefined && !hasStorage(host)) requireDisk(host);
    // A sync in the middle of a transaction would store a part of it.
    if (host.persisted !== undefined) void Promise.resolve(host).then(syncWithOthers);
    void host.state.bucket?.check(Number.POSITIVE_INFINITY);
    const started = rdbFile?.request(args.length === 2 || inTransaction ? "schedule" : "start");
    const success = "Background saving started";
    if (started !== undefined && !inTransaction) return replyAfter(started, success);
    reply.simple(success);
    return undefined;
  },
};

export const bgrewriteaof: SessionCommand = {
  ...FAMILY,
  name: "bgrewriteaof",
  scope: "all",
  arity: 1,
  complexity: "O(1)",
  summary:
    "Rewrites the data files in the background, dropping obsolete entries. Requires a data directory.",
  run({ host, reply }) {
    // A failure appears in the log and in INFO, and leaves the old files in place.
    requireDisk(host)
      .writeTable()
      .catch(() => {});
    host.state.rdbFile?.warnOfAppendOnly();
    reply.simple("Background append only file rewriting started");
  },
};

export const lastsave: SessionCommand = {
  name: "lastsave",
  arity: 1,
  flags: ["loading", "stale", "fast"],
  keys: NO_KEYS,
  group: "server",
  since: "1.0.0",
  complexity: "O(1)",
  summary:
    "Returns the Unix time of the RDB file in --dir, or with only --data the time up to which all writes are on disk. Otherwise returns the node's start time.",
  run({ host, reply }) {
    reply.integer(lastSaveSeconds(host));
  },
};

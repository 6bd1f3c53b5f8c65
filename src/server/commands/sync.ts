// REPLCONF, SYNC and PSYNC. They serve `redis-cli --rdb`, which sends REPLCONF RDB-ONLY 1 and SYNC,
// and `redis-cli --cluster backup`, which sends only SYNC. A replica is refused, because no stream
// of writes would follow the file. It sends SYNC only after PSYNC or a REPLCONF has failed.

import { EQUALS } from "../../commands/server-only/servers.ts";
import { CommandError, NO_KEYS, syntaxError } from "../../store/command.ts";
import { READS_ALL } from "../../store/needs.ts";
import type { ClientState } from "../client-state.ts";
import type { CommandHost, SessionCommand } from "../session-command.ts";

const noReplication = (code = "ERR") =>
  new CommandError(
    `${code} Redis replication is not supported; to move to Redis or Valkey, use ringlet migrate. To create an RDB file, run: ringlet snapshot export dump.rdb --node host:port. A server also accepts redis-cli --rdb, with the permissions +replconf +sync`,
  );

/** Makes SYNC refuse the client too, and returns the error. */
function refuseReplica({ state }: CommandHost, session: ClientState, code?: string): CommandError {
  if (state.rdbDownloads !== undefined) {
    state.rdbDownloads.replicas ??= new WeakSet();
    state.rdbDownloads.replicas.add(session);
  }
  return noReplication(code);
}

const FAMILY = {
  flags: ["admin", "noscript", "no_async_loading", "no_multi"],
  keys: NO_KEYS,
  group: "server",
  complexity: "O(1)",
  redisServer: { way: "refused", isEndless: true, notInRing: EQUALS },
} as const satisfies Partial<SessionCommand>;

export const replconf: SessionCommand = {
  ...FAMILY,
  name: "replconf",
  arity: -1,
  syntax: "",
  flags: ["admin", "noscript", "loading", "stale", "allow_busy"],
  since: "3.0.0",
  summary: "Accepts the options CAPA and RDB-ONLY 1, which `redis-cli --rdb` sends before SYNC.",
  run({ host, session, args, reply }) {
    if (args.length % 2 === 0) throw syntaxError();
    const { rdbDownloads } = host.state;
    for (let at = 1; at < args.length; at += 2) {
      if (args.word(at) === "capa") {
        if (rdbDownloads === undefined || args.word(at + 1) !== "eof") continue;
        rdbDownloads.readersOfMarks ??= new WeakSet();
        rdbDownloads.readersOfMarks.add(session);
        continue;
      }
      if (args.word(at) !== "rdb-only" || args.word(at + 1) !== "1") {
        throw refuseReplica(host, session);
      }
      rdbDownloads?.clients.add(session);
    }
    reply.ok();
  },
};

export const sync: SessionCommand = {
  ...FAMILY,
  name: "sync",
  arity: 1,
  since: "1.0.0",
  complexity: "O(N) where N is the size of the data.",
  summary: "Sends an RDB file to `redis-cli --rdb`, and closes the connection.",
  needs: () => [READS_ALL],
  run({ host, session }) {
    const { rdbDownloads } = host.state;
    // The application's own client cannot read a file, and would lose its connection.
    const isRefused = session.isTrusted || rdbDownloads?.replicas?.has(session);
    if (rdbDownloads === undefined || (isRefused && !rdbDownloads.clients.has(session))) {
      throw noReplication();
    }
    return rdbDownloads.send(session);
  },
};

export const psync: SessionCommand = {
  ...FAMILY,
  name: "psync",
  arity: -3,
  syntax: "replicationid offset",
  since: "2.8.0",
  summary: "Returns an error, because a node cannot have Redis replicas.",
  run({ host, session }) {
    // A replica waits after this code. After ERR, Redis 8 tries SYNC and then reconnects at once.
    throw refuseReplica(host, session, "NOMASTERLINK");
  },
};

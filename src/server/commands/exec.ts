// EXEC: runs the queued commands without interleaving other clients. A failed command does not stop
// the others.

import type { RunQueued } from "../../engine/transaction.ts";
import { CommandError, NO_KEYS } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";
import type { RunTransaction } from "../whole-server/deferred-replies.ts";

export const exec: SessionCommand = {
  name: "exec",
  arity: 1,
  flags: ["noscript", "loading", "stale", "skip_slowlog"],
  keys: NO_KEYS,
  group: "transactions",
  since: "1.2.0",
  complexity: "Depends on the commands in the transaction.",
  summary: "Runs the queued commands atomically, unless a watched key has changed.",
  ofConnection: true,
  isForAnyTicket: true,
  isRunInMulti: true,
  redisServer: { way: "end" },
  run({ host, session, reply }) {
    const { transaction } = session;
    if (transaction === undefined) throw new CommandError("ERR EXEC without MULTI");
    const { watched } = session;
    const hasChanged = watched.haveChanged();
    const ended = {
      queue: transaction,
      watched: watched.remote,
      watchesLocalKeys: watched.hasLocal,
      owner: transaction.owner ?? watched.owner,
    };
    session.endTransaction();
    if (transaction.broken) {
      throw new CommandError("EXECABORT Transaction discarded because of previous errors.");
    }
    if (hasChanged) {
      reply.nullArray();
      return undefined;
    }
    const keyspace = host.keyspaces.ofTransaction(session, ended);
    const runQueued: RunQueued = (command, to, result) => {
      if (result === undefined) {
        host.runQueued(session, command, to);
        session.lastCommand = "exec";
        return;
      }
      const row = host.table.get(command.name)!;
      host.statistics.hostCommands.total++;
      row.counters.calls.total++;
      // Strict databases count failed commands themselves, when they apply the Raft entry.
      if (keyspace === host.ring) host.statistics.countFailure(row, result);
      to.raw(result);
    };
    const run: RunTransaction = (runCommand, to) => {
      const later = keyspace.exec(session, ended, runCommand, to);
      const replies = host.ring?.ring.replies;
      if (later === undefined || !replies?.isGated(session.kernelConnection)) return later;
      // While earlier replies wait for a quorum, the kernel queues all output of the connection
      // after them. The replies of the commands that run on this node would then precede EXEC's
      // header.
      return Promise.all([later, replies.settled(session.kernelConnection)]).then(
        ([write]) => write,
      );
    };
    const deferred = host.wholeServer?.deferred;
    return deferred?.concerns(transaction)
      ? deferred.exec(session, runQueued, run)
      : run(runQueued, reply);
  },
};

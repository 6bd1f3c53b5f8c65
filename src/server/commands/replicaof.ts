// REPLICAOF and its old name SLAVEOF: make a standalone node follow a Redis or Valkey server.

import type { HostPort } from "../../base/host-port.ts";
import { readInteger } from "../../commands/parse.ts";
import { EQUALS } from "../../commands/server-only/servers.ts";
import type { LaterReply } from "../../engine/kernel-driver.ts";
import { CommandError, NO_KEYS } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";

export const replicaof: SessionCommand = {
  name: "replicaof",
  arity: 3,
  syntax: "<host port | NO ONE>",
  flags: ["admin", "noscript", "stale", "no_async_loading"],
  keys: NO_KEYS,
  group: "server",
  since: "5.0.0",
  complexity: "O(1)",
  summary: "Makes a standalone node a replica of a Redis or Valkey server. NO ONE promotes it.",
  redisServer: { way: "refused", notInRing: EQUALS },
  run({ host: { state, log, settings }, args, reply, inTransaction }) {
    const isNoOne = args.word(1) === "no" && args.word(2) === "one";
    const { replicaOf } = state;
    if (replicaOf === undefined) {
      throw new CommandError("ERR this node cannot be a replica: use ringlet migrate");
    }
    const switchTo = (address: HostPort | undefined) => {
      const switched = replicaOf(address);
      if (!inTransaction) return answer(switched);
      // Sentinel sends the command in a transaction, whose replies cannot wait.
      state.awaitSwitch(
        switched.catch((error: Error) => log.error(`REPLICAOF has failed: ${error.message}.`)),
      );
      reply.ok();
      return undefined;
    };
    if (isNoOne) return switchTo(undefined);
    if (settings.get("tlsReplication")) {
      throw new CommandError(
        "ERR tls-replication is on, but REPLICAOF cannot use TLS, so nothing was sent: use ringlet migrate, which can, or remove tls-replication",
      );
    }
    if (state.bucket?.home !== undefined) {
      throw new CommandError(
        "ERR a node whose home is a bucket cannot be a replica, because a crash could leave a partial copy there: use ringlet migrate",
      );
    }
    const invalid = () => new CommandError("ERR Invalid master port");
    const port = Number(readInteger(args, 2, invalid));
    if (port < 0 || port > 65_535) throw invalid();
    const host = args.text(1);
    // The host is shown in INFO, where a line break would add a field.
    if (!/^[\w.:%-]+$/.test(host)) throw new CommandError("ERR Invalid master host");
    const { primary } = state;
    // An earlier command of the transaction may be about to change the primary.
    if (
      state.untilSwitched() === undefined &&
      primary?.state === "connected" &&
      primary.address.host === host &&
      primary.address.port === port
    ) {
      reply.simple("OK Already connected to specified master");
      return undefined;
    }
    return switchTo({ host, port });
  },
};

export const slaveof: SessionCommand = {
  ...replicaof,
  name: "slaveof",
  since: "1.0.0",
  summary: "The old name of REPLICAOF.",
};

const answer = (changed: Promise<void>): LaterReply =>
  changed.then(
    () => (reply) => reply.ok(),
    (error: Error) => (reply) => reply.error(`ERR ${error.message}`),
  );

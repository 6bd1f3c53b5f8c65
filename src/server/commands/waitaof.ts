// WAITAOF: blocks until the client's writes are synced to disk on this node and on enough other
// members.

import { readWaitaof, WAITAOF } from "../../engine/connection-commands.ts";
import { CommandError } from "../../store/command.ts";
import type { SessionCommand } from "../session-command.ts";
import { untilHeld } from "../until-held.ts";
import { WaitingClient } from "../waiting.ts";

export const waitaof: SessionCommand = {
  ...WAITAOF,
  run(call) {
    const { host, session, args, reply, inTransaction } = call;
    const { wanted, replicas, timeoutMs } = readWaitaof(args);
    const keyspace = host.keyspaces.of(session.database);
    const isForwarded = keyspace === host.forwarding?.keyspace && !session.knowsMoved;
    if (wanted > 0n && isForwarded) {
      throw new CommandError(
        "ERR WAITAOF cannot be used with numlocal in strict shards, because other members may hold the writes. Use numreplicas",
      );
    }
    const disk = isForwarded ? undefined : keyspace.disk;
    if (wanted > 0n && disk === undefined) {
      throw new CommandError(
        "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.",
      );
    }
    let synced = disk?.isSaved === true ? 1 : 0;
    const write =
      (others: number, isHeldLocally = true) =>
      (to: typeof reply) => {
        to.array(2);
        to.integer(isHeldLocally ? synced : 0);
        to.integer(others);
      };
    const isHere = synced >= wanted && (disk === undefined || disk.isSaved !== undefined);
    if (inTransaction || (host.ring === undefined && isHere && replicas === 0n)) {
      write(0, host.ring?.holders.isKnownLocally(session))(reply);
      return undefined;
    }
    const sync = async (): Promise<void> => {
      synced = (await disk?.sync()) === true ? 1 : 0;
    };
    const here = isHere ? undefined : sync();
    if (host.ring !== undefined) {
      const request = { onDisk: true, others: Number(replicas), timeoutMs: Number(timeoutMs) };
      // A failed sync is reported at once.
      const awaitsLocal = () => wanted > 0n && synced === 1;
      return untilHeld(call, { ...request, here, awaitsLocal, write });
    }
    const { clients, runtime } = host;
    const waiting = new WaitingClient({
      clients,
      runtime,
      id: session.facts.id,
      timeoutMs: Number(timeoutMs),
      timedOut: write(0),
    });
    void here?.then(() => {
      if (replicas === 0n) waiting.answer(write(0));
    });
    return waiting.reply;
  },
};

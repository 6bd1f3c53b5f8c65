// RINGLET CONSISTENCY: gets or sets the connection's read and write consistency levels.

import { type ConsistencyLevel, LEVELS, parseLevel } from "../../../cluster/quorum/levels.ts";
import type { ReadsFrom } from "../../../engine/client.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import type { SessionLevels } from "../../client-state.ts";
import { defaultLevels } from "../../default-levels.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";

export const consistency: SessionCommand = subcommand(
  RINGLET,
  {
    name: "consistency",
    isForAnyTicket: true,
    arity: -2,
    syntax: "[level [level] | READ level | WRITE level]",
    since: "1.0.0",
    summary: "Gets or sets this connection's read and write consistency levels.",
    ofConnection: true,
  },
  (call) => {
    const { host, session, args, reply } = call;
    const before = session.levels ?? defaultLevels(host.settings);
    if (args.length > 2) {
      const levels = readLevels(call, before);
      setLevels(call, levels);
      session.reads = READS[levels.read];
      reply.ok();
      return;
    }
    reply.map(2);
    reply.bulk("read");
    reply.bulk(before.read);
    reply.bulk("write");
    reply.bulk(before.write);
  },
);

/** The read mode that strict databases use for each level. */
const READS: Readonly<Record<ConsistencyLevel, ReadsFrom>> = {
  DC_ONE: "here",
  DC_QUORUM: "newest",
  DC_SAFE_QUORUM: "logged",
  DC_EACH_SAFE_QUORUM: "logged",
};

/** Sets the client's consistency levels. A standalone node satisfies every level by itself. */
export function setLevels({ host, session }: SessionCall, levels: SessionLevels): void {
  host.ring?.holders.history.collect(session);
  if (host.ring === undefined) session.levels = levels;
  else session.setLevels(levels);
}

function readLevels(call: SessionCall, before: SessionLevels): SessionLevels {
  const { args } = call;
  if (args.length === 3) {
    const level = readLevel(call, 2);
    return { read: level, write: level };
  }
  if (args.length !== 4) throw syntaxError();
  switch (args.word(2)) {
    case "read":
      return { ...before, read: readLevel(call, 3) };
    case "write":
      return { ...before, write: readLevel(call, 3) };
    default:
      return { read: readLevel(call, 2), write: readLevel(call, 3) };
  }
}

/** Parses an argument as a consistency level. Throws CommandError for an unknown name. */
export function readLevel({ args }: SessionCall, index: number): ConsistencyLevel {
  const level = parseLevel(args.word(index));
  if (level !== undefined) return level;
  throw new CommandError(
    `ERR unknown consistency level: use one of ${LEVELS.join(", ")}; nothing was changed`,
  );
}

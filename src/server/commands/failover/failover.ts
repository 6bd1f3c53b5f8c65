/** FAILOVER: makes the Raft leader hand over to another member. */
import { readInteger } from "../../../commands/parse.ts";
import { EQUALS } from "../../../commands/server-only/servers.ts";
import { CommandError, NO_KEYS, syntaxError } from "../../../store/command.ts";
import type { SessionCall, SessionCommand } from "../../session-command.ts";
import { groupOf, moveLeader } from "./move-leader.ts";

/** The longest delay that timers support. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

export const failover: SessionCommand = {
  name: "failover",
  arity: -1,
  syntax: "[TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]",
  flags: ["admin", "noscript", "stale"],
  keys: NO_KEYS,
  group: "server",
  since: "6.2.0",
  complexity: "O(1)",
  summary:
    "Transfers the leadership of the strict databases to another member, and replies when that member leads.",
  redisServer: { way: "refused", notInRing: EQUALS },
  run(call) {
    const { host, session, args } = call;
    if (args.length === 2 && args.word(1) === "abort") {
      // A transfer ends by itself within the election timeout.
      throw new CommandError("ERR No failover in progress.");
    }
    const { address, timeoutMs, isForced } = readOptions(call);
    const group = groupOf(call);
    if (group.leader !== undefined && host.clustering.roleOf(session)?.role === "slave") {
      throw new CommandError("ERR FAILOVER is not valid when server is a replica.");
    }
    if (isForced) {
      throw new CommandError(
        "ERR FORCE is not supported, because a leader needs all acknowledged writes; nothing was changed. Omit FORCE",
      );
    }
    const to = address && placeAt(call, address);
    return moveLeader(call, group, { noSuccessor: "ERR", to, timeoutMs });
  },
};

interface Address {
  readonly host: string;
  readonly port: number;
}

function readOptions({ args }: SessionCall) {
  let address: Address | undefined;
  let timeoutMs: number | undefined;
  let isForced = false;
  for (let i = 1; i < args.length; i++) {
    const option = args.word(i);
    const more = args.length - i - 1;
    if (option === "to" && more >= 2 && address === undefined) {
      address = { host: args.word(++i), port: Number(readInteger(args, ++i)) };
    } else if (option === "timeout" && more >= 1 && timeoutMs === undefined) {
      timeoutMs = Math.min(MAX_TIMEOUT_MS, Number(readInteger(args, ++i)));
      if (timeoutMs <= 0) throw new CommandError("ERR FAILOVER timeout must be greater than 0");
    } else if (option === "force" && !isForced) isForced = true;
    else throw syntaxError();
  }
  return { address, timeoutMs, isForced };
}

/** Returns the group's name for the follower with a client address. Throws CommandError. */
function placeAt({ host, session }: SessionCall, wanted: Address): string {
  const { leader, status } = host.strict!.group;
  const followers = host.clustering.serving
    .all(session)
    .filter(({ place }) => place !== leader && status?.members.some(({ node }) => node === place));
  const found = followers.find(
    ({ address, ports }) =>
      address.host.toLowerCase() === wanted.host &&
      (ports.plain === wanted.port || ports.tls === wanted.port),
  );
  if (found === undefined) {
    throw new CommandError(
      "ERR FAILOVER target HOST and PORT is not a replica. Use the client address of a follower in ringlet status",
    );
  }
  if (!found.isUp) throw new CommandError("ERR FAILOVER target replica is not online.");
  return found.place;
}

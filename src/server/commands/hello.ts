// HELLO: the connection handshake. Selects RESP2 or RESP3, and optionally authenticates and names
// the connection.

import type { RespWriter } from "../../codec/resp-writer.ts";
import { readInteger } from "../../commands/parse.ts";
import { CommandError, NO_KEYS } from "../../store/command.ts";
import { checkClientName } from "../client-name.ts";
import { replyModules } from "../modules.ts";
import type { SessionCall, SessionCommand } from "../session-command.ts";
import { reportedVersion } from "../withheld.ts";

export const hello: SessionCommand = {
  name: "hello",
  arity: -1,
  shards: "all",
  syntax: "[protover [AUTH username password] [SETNAME clientname]]",
  flags: ["noscript", "loading", "stale", "fast", "no_auth", "allow_busy"],
  keys: NO_KEYS,
  group: "connection",
  since: "6.0.0",
  complexity: "O(1)",
  summary: "Selects RESP2 or RESP3, and optionally authenticates and names the connection.",
  ofConnection: true,
  isForAnyTicket: true,
  redisServer: { way: "local" },
  run(call) {
    const { host, session, args } = call;
    const protocol = args.length > 1 ? readProtocol(call) : session.protocol;
    const { password, name } = readOptions(call);
    const welcome = (reply: RespWriter) => {
      if (name !== undefined) session.name = name;
      session.protocol = protocol;
      reply.protocol = protocol;
      describe(call, reply);
    };
    if (password !== 0) {
      const shown = { user: args.text(password - 1), secret: args.view(password) };
      return host.access.login(call, shown, welcome);
    }
    if (!session.authenticated && !host.clustering.ports.isOpenSentinel(session)) {
      throw mustAuthenticate();
    }
    welcome(call.reply);
    return undefined;
  },
};

function readProtocol({ args }: SessionCall): 2 | 3 {
  const version = readInteger(
    args,
    1,
    () => new CommandError("ERR Protocol version is not an integer or out of range"),
  );
  if (version !== 2n && version !== 3n) {
    throw new CommandError("NOPROTO unsupported protocol version");
  }
  return version === 2n ? 2 : 3;
}

/** Parses the options. `password` is the index of the password argument, or 0 if there is none. */
function readOptions({ args }: SessionCall): { password: number; name: string | undefined } {
  let password = 0;
  let name: string | undefined;
  for (let i = 2; i < args.length; i++) {
    const option = args.word(i);
    const more = args.length - i - 1;
    if (option === "auth" && more >= 2) {
      password = i + 2;
      i += 2;
    } else if (option === "setname" && more >= 1) {
      name = args.text(++i);
      checkClientName(name, "Client names");
    } else {
      throw new CommandError(`ERR Syntax error in HELLO option '${args.text(i)}'`);
    }
  }
  return { password, name };
}

function describe({ host, session }: SessionCall, reply: RespWriter): void {
  const { clustering, state } = host;
  const mode = clustering.modeOf(session);
  reply.map(mode === "sentinel" ? 6 : 7);
  reply.bulk("server");
  // Clients expect "redis" here. INFO identifies the server as Ringlet.
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk(reportedVersion(host, session));
  reply.bulk("proto");
  reply.integer(session.protocol);
  reply.bulk("id");
  reply.integer(session.facts.id);
  reply.bulk("mode");
  reply.bulk(mode);
  if (mode !== "sentinel") {
    const showsRole = mode === "cluster" || clustering.ports.kindOf(session) === "monitored";
    const isFollower = showsRole && clustering.roleOf(session)?.role === "slave";
    reply.bulk("role");
    reply.bulk(isFollower || state.primary !== undefined ? "replica" : "master");
  }
  reply.bulk("modules");
  if (mode === "sentinel") reply.array(0);
  else replyModules(host, reply);
}

const mustAuthenticate = () =>
  new CommandError(
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time",
  );

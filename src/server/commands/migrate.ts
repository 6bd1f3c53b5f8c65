// MIGRATE: parses the arguments and starts the transfer, which ../migration.ts implements.

import { ofMigrate } from "../../base/find-keys.ts";
import { listOf } from "../../base/list-of.ts";
import { readInteger } from "../../commands/parse.ts";
import type { LaterReply } from "../../engine/kernel-driver.ts";
import type { ArgumentReader, Arguments } from "../../store/arguments.ts";
import { CommandError, syntaxError } from "../../store/command.ts";
import type { Migrate, Migration } from "../migration.ts";
import type { SessionCommand } from "../session-command.ts";

const DEFAULT_TIMEOUT_MS = 1000;
const LONGEST_MS = 2 ** 31 - 1;

export const migrate: SessionCommand = {
  name: "migrate",
  arity: -6,
  syntax:
    'host port <key | ""> destination-db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] [KEYS key [key ...]]',
  flags: ["write", "movablekeys"],
  keys: { first: 3, last: 3, step: 1 },
  findKeys: ofMigrate,
  group: "generic",
  since: "2.6.0",
  complexity: "O(N) where N is the total size of the values.",
  summary:
    "Moves keys to another node or Redis server. A key is deleted here only after the target has stored it.",
  dangerous: true,
  redisServer: {
    notInRing: {
      because:
        "it would remove keys from one backend only, and the other replicas would restore them. Read keys with DUMP, write them with RESTORE, and delete them with DEL",
    },
  },
  needs: (args) =>
    keysOf(args).flatMap((index) => [
      { kind: "read", name: args.text(index) },
      { kind: "write", name: args.text(index) },
    ]),
  run({ host, session, args, inTransaction }) {
    const migration = readMigration(args, session.database);
    if (inTransaction) {
      throw new CommandError("ERR MIGRATE cannot be part of a transaction; nothing was moved");
    }
    if (host.migrate === undefined) {
      throw new CommandError(
        "ERR this node cannot connect to other servers in this runtime; nothing was moved",
      );
    }
    if (host.settings.get("tlsCluster")) {
      throw new CommandError(
        "ERR tls-cluster is on, but MIGRATE cannot use TLS, so nothing was sent: use ringlet migrate, which can, or remove tls-cluster",
      );
    }
    return answer(host.migrate(migration));
  },
};

async function answer(moved: ReturnType<Migrate>): LaterReply {
  const text = await moved;
  return (reply) => {
    if (/^[A-Z]+ /.test(text)) reply.error(text);
    else reply.simple(text);
  };
}

/** Returns the indexes of the keys, without validating the other arguments. */
function keysOf(args: ArgumentReader): number[] {
  return ofMigrate(listOf(args.length, (index) => args.text(index)));
}

function readMigration(args: Arguments, database: number): Migration {
  let [copies, replaces] = [false, false];
  let password: Uint8Array[] = [];
  for (let at = 6; at < args.length; at++) {
    const word = args.word(at);
    const left = args.length - 1 - at;
    if (word === "copy") copies = true;
    else if (word === "replace") replaces = true;
    else if (word === "auth" && left >= 1) password = [args.bytes(++at)];
    else if (word === "auth2" && left >= 2) password = [args.bytes(++at), args.bytes(++at)];
    else if (word === "keys") {
      if (args.size(3) !== 0) {
        throw new CommandError(
          "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string",
        );
      }
      break;
    } else throw syntaxError();
  }
  const timeout = Number(readInteger(args, 5));
  const toDatabase = Number(readInteger(args, 4));
  const port = Number(readInteger(args, 2));
  if (port < 1 || port > 65_535) throw new CommandError("ERR Invalid TCP port specified");
  return {
    to: { host: args.text(1), port },
    toDatabase,
    database,
    keys: keysOf(args).map((index) => args.bytes(index)),
    copies,
    replaces,
    password,
    timeoutMs: timeout <= 0 ? DEFAULT_TIMEOUT_MS : Math.min(timeout, LONGEST_MS),
  };
}

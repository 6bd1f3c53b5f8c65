/**
 * Runs a blocking command, such as BLPOP, on a ring. Each attempt is an ordinary routed command that
 * replies null instead of blocking. Between attempts the client waits in the queues of its keys
 * (see Waiters).
 */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Runtime } from "../../base/runtime.ts";
import { parseId } from "../../commands/stream/ids.ts";
import { isNothing } from "../../commands/waiting.ts";
import { BlockedWait, UNBLOCKED_REPLY } from "../../engine/blocked-wait.ts";
import type { BlockedClients, Client } from "../../engine/client.ts";
import { isError } from "../../engine/encoded-replies.ts";
import type { BlockingCommand } from "./blocking-command.ts";
import type { ServedKeys } from "./served-keys.ts";
import type { Waiters } from "./waiters.ts";

export interface BlockedClientParts {
  readonly waiters: Waiters;
  readonly served: ServedKeys;
  readonly clients: BlockedClients;
  readonly runtime: Pick<Runtime, "after" | "monotonic">;
}

/** A client's blocking command. */
export interface BlockingCall extends BlockingCommand {
  readonly clientId: number;
  readonly database: number;
  /** The command name in lower case. */
  readonly name: string;
  readonly args: readonly Uint8Array[];
  /** The keys that the command may change. */
  readonly writtenKeys: readonly Uint8Array[];
  /** Routes a command for the client. Resolves to its reply, which may be an error reply. */
  readonly run: (name: string, args: readonly Uint8Array[]) => Promise<Uint8Array>;
  /** Resolves to false if the client has disconnected. See ByteStream.probePeer. */
  readonly probePeer: (() => Promise<boolean>) | undefined;
  readonly onBlocked: Client["onBlocked"];
}

/** Resolves to the reply, or to undefined if the command timed out or its client has gone. */
export async function runBlocking(
  parts: BlockedClientParts,
  call: BlockingCall,
): Promise<Uint8Array | undefined> {
  const { waiters, served, runtime } = parts;
  const { name, database, type, group, count, keys, timeoutMs, minIdleMs, run } = call;
  const start = runtime.monotonic();
  const isReader = name === "xread";
  const args = isReader ? await withLastIds(call) : call.args;
  if (args instanceof Uint8Array) return args;
  // "+" asks for the last entry if there is one, and otherwise for the next entries.
  const firstArgs = args.map((word, i) => (isSign(call.args[i]!, PLUS) ? call.args[i]! : word));
  const first = await run(name, firstArgs);
  if (!isNothing(first)) return first;
  const leftMs = timeoutMs - (runtime.monotonic() - start);
  if (timeoutMs !== 0 && leftMs <= 0) return undefined;

  call.onBlocked?.({ type, keys, timeoutMs, args });
  const ids = isReader ? keys.map((key) => parseId(latin1(args[key + keys.length]!))!) : [];
  const wanted = {
    database,
    type,
    group,
    count,
    keys: keys.map((key) => args[key]!),
    ids,
    minIdleMs,
  };
  const wait = new BlockedWait(parts, call.clientId);
  const place = waiters.enter(wanted, () => wait.call());
  const attempt = async () => {
    const reply = await served.during(database, call.writtenKeys, run(name, args));
    if (!isNothing(reply)) return reply;
    place.foundNothing();
    return undefined;
  };
  const probe = () =>
    call.probePeer?.().then((isConnected) => {
      if (!isConnected) wait.cancel();
    });
  try {
    const reply = await wait.run(timeoutMs === 0 ? 0 : Math.ceil(leftMs), attempt, probe);
    return reply ?? (wait.end === "error" ? UNBLOCKED_REPLY : undefined);
  } finally {
    place.leave();
  }
}

const DOLLAR = 0x24;
const PLUS = 0x2b;
const isSign = (word: Uint8Array, sign: number): boolean => word.length === 1 && word[0] === sign;

/**
 * Returns the arguments of XREAD with each "$" and "+" replaced by the ID of the stream's last
 * entry, so that all attempts wait for the same entries. Returns the error reply if that fails.
 */
async function withLastIds({
  args,
  keys,
  run,
}: BlockingCall): Promise<readonly Uint8Array[] | Uint8Array> {
  const words = [...args];
  for (const key of keys) {
    const at = key + keys.length;
    if (!isSign(args[at]!, DOLLAR) && !isSign(args[at]!, PLUS)) continue;
    const reply = await run("xrevrange", [XREVRANGE, args[key]!, ...LAST_ENTRY]);
    if (isError(reply)) return reply;
    const [, id = "0-0"] = FIRST_ID.exec(latin1(reply, 0, Math.min(reply.length, 64))) ?? [];
    words[at] = fromLatin1(id);
  }
  return words;
}

const XREVRANGE = fromLatin1("XREVRANGE");
const LAST_ENTRY = ["+", "-", "COUNT", "1"].map(fromLatin1);
/** Matches the ID at the start of a reply with one stream entry. */
const FIRST_ID = /^\*1\r\n\*2\r\n\$\d+\r\n(\d+-\d+)\r/;

/**
 * The client of a Worker outside a Durable Object. A socket belongs to the request that has opened
 * it, so commands go over HTTP, and whatever needs a connection gets one of its own.
 */
import { RingletError } from "../../base/errors.ts";
import type { TransactionOptions } from "../../client/call-options.ts";
import type { CommandMethods } from "../../client/command-client.ts";
import { httpCommands } from "../../client/http/http-commands.ts";
import { badArgument } from "../../client/not-sent.ts";
import type { CommandArgument } from "../../client/pipelined-client.ts";
import { wayOf } from "../../client/shared-commands.ts";
import { RemoteClient, type RemoteClientParts } from "../../edge/remote-client.ts";
import { HttpMembers, type HttpMembersParts } from "./http-members.ts";

type Method = keyof CommandMethods;
type Callable = Record<Method, (...args: unknown[]) => Promise<unknown>>;

export function statelessClient(
  parts: RemoteClientParts,
  fetch: HttpMembersParts["fetch"] = (url, init) => globalThis.fetch(url, init),
): RemoteClient {
  const members = new HttpMembers({ ...parts, fetch });
  const byDatabase = new Map<number, CommandMethods>();
  /** The clients that hold sockets. Their timers and sockets keep them alive while they are used. */
  const connected = new Set<WeakRef<RemoteClient>>();
  let isClosed = false;

  const connect = (): RemoteClient => {
    const client = new RemoteClient(parts);
    for (const other of connected) if (other.deref() === undefined) connected.delete(other);
    if (isClosed) void client.close();
    else connected.add(new WeakRef(client));
    return client;
  };

  const overHttp = (database: number): CommandMethods => {
    const post = (body: string, signal: AbortSignal) => members.post(database, body, signal);
    const commands = byDatabase.get(database) ?? httpCommands(post, parts.runtime, parts.as);
    byDatabase.set(database, commands);
    return commands;
  };

  /** `at` is the position of the options among the arguments. */
  const method =
    (name: Method, at: number) =>
    async (...args: unknown[]): Promise<unknown> => {
      if (isClosed) throw new RingletError("CLOSED", "the client is closed; nothing was sent");
      const way = name === "execute" ? wayOf(args[0] as CommandArgument[]) : "shared";
      if (way === "parted") throw needsObject(String((args[0] as unknown[])[0]));
      const options = args[at] as TransactionOptions | undefined;
      const { database = parts.database ?? 0, consistency, watch = [] } = options ?? {};
      const hasState = consistency !== undefined || [watch].flat().length > 0;
      // The connected client also reports an invalid database.
      if (way === "own" || hasState || !Number.isSafeInteger(database) || database < 0) {
        const client = connect();
        return (client as unknown as Callable)[name](...args).finally(() => client.close());
      }
      if (options?.database !== undefined) args[at] = { ...options, database: 0 };
      return (overHttp(database) as unknown as Callable)[name](...args);
    };

  const close = async () => {
    isClosed = true;
    // Closing a socket of another request throws. That socket ends with its request.
    await Promise.allSettled([...connected].map((client) => client.deref()?.close()));
  };

  const client = {
    get: method("get", 1),
    set: method("set", 2),
    del: method("del", 1),
    execute: method("execute", 1),
    transaction: method("transaction", 1),
    subscribe: (...args: Parameters<RemoteClient["subscribe"]>) => connect().subscribe(...args),
    changes: (...args: Parameters<RemoteClient["changes"]>) => connect().changes(...args),
    follow: (...args: Parameters<RemoteClient["follow"]>) => connect().follow(...args),
    groupOf: (...args: Parameters<RemoteClient["groupOf"]>) => connect().groupOf(...args),
    get group() {
      return connect().group;
    },
    // HTTP needs no connection in advance.
    open() {},
    close,
    [Symbol.asyncDispose]: close,
  };
  return client as unknown as RemoteClient;
}

const needsObject = (command: string): RingletError =>
  badArgument(
    `${command} refers to the earlier writes of a connection, but a Worker's client sends writes over HTTP. Use the option consistency, an edge node, or a Durable Object with the option object`,
  );

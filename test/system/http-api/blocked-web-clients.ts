// Checks that blocking commands over HTTP and WebSockets remove nothing for a client that has gone.
import { expect, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { clientMaker } from "../../../src/runtime/web/client.ts";
import { edgeNodeMaker } from "../../../src/runtime/web/create-node.ts";
import { until } from "../helpers/until.ts";

type Command = readonly (string | number)[];

interface Case {
  readonly prepare?: Command;
  readonly block: Command;
  readonly add: Command;
  /** Returns something other than 0 or null only if the added element was not consumed. */
  readonly remains: Command;
}

const list = (key: string, block: Command): Case => ({
  block,
  add: ["RPUSH", key, "job"],
  remains: ["DEL", key],
});
const sorted = (key: string, block: Command): Case => ({
  block,
  add: ["ZADD", key, 1, "job"],
  remains: ["DEL", key],
});
const READ_GROUP = ["XREADGROUP", "GROUP", "group", "worker"];

/** Every blocking command that consumes data, each on a key of its own. */
const CASES: readonly Case[] = [
  list("a", ["BLPOP", "other", "a", 50]),
  list("b", ["BRPOP", "b", 50]),
  list("c", ["BLMOVE", "c", "moved", "LEFT", "RIGHT", 50]),
  list("d", ["BRPOPLPUSH", "d", "moved", 50]),
  list("e", ["BLMPOP", 50, 1, "e", "LEFT"]),
  sorted("f", ["BZPOPMIN", "f", 50]),
  sorted("g", ["BZPOPMAX", "g", 50]),
  sorted("h", ["BZMPOP", 50, 1, "h", "MIN"]),
  {
    prepare: ["XGROUP", "CREATE", "i", "group", "$", "MKSTREAM"],
    block: [...READ_GROUP, "BLOCK", 50_000, "NOACK", "STREAMS", "i", ">"],
    add: ["XADD", "i", "*", "field", "job"],
    remains: [...READ_GROUP, "STREAMS", "i", ">"],
  },
];

/** Sends a command; aborting `signal` disconnects. Resolves to the reply as text. */
export type Sender = (command: Command, signal: AbortSignal) => Promise<string>;

export function overHttp(
  url: string,
  options: RequestInit & { isPipeline?: boolean } = {},
): Sender {
  return async (command, signal) => {
    const body = JSON.stringify(options.isPipeline ? [["PING"], command] : command);
    const path = options.isPipeline ? "/pipeline" : "/";
    return (await fetch(url + path, { ...options, method: "POST", body, signal })).text();
  };
}

export async function overWebSocket(url: string, role: "client" | "edge"): Promise<Sender> {
  const client =
    role === "client"
      ? clientMaker(loadCodec)({ url, WebSocket })
      : await edgeNodeMaker(loadCodec)({ role, connect: url, WebSocket });
  onTestFinished(() => client.close());
  return async (command, signal) =>
    JSON.stringify(await client.execute(command, { signal }), (_, value) => {
      if (value instanceof Map) return [...value];
      return value instanceof Uint8Array ? new TextDecoder().decode(value) : value;
    });
}

/** Runs a command over HTTP and returns its result. */
export async function ask(url: string, command: Command): Promise<unknown> {
  const response = await fetch(url, { method: "POST", body: JSON.stringify(command) });
  const { result, error } = (await response.json()) as { result?: unknown; error?: string };
  expect(error).toBeUndefined();
  return result;
}

export const untilBlocked = (url: string, count: number): Promise<void> =>
  until(
    async () => String(await ask(url, ["INFO", "clients"])).includes(`blocked_clients:${count}\r`),
    () => `the number of blocked clients did not become ${count}`,
  );

/**
 * Blocks a client in every command, first with clients that stay and then with clients that
 * disconnect. `isNotified`: false if the node notices a disconnect only when an element arrives.
 */
export async function checkDisconnects(
  url: string,
  send: Sender,
  isNotified = true,
): Promise<void> {
  const all = (commandOf: (each: Case) => Command) =>
    Promise.all(CASES.map((each) => ask(url, commandOf(each))));
  const blockAll = async (signal: AbortSignal) => {
    await ask(url, ["FLUSHALL"]);
    await all(({ prepare = ["PING"] }) => prepare);
    const replies = Promise.allSettled(CASES.map(({ block }) => send(block, signal)));
    await untilBlocked(url, CASES.length);
    return { replies };
  };
  const remaining = async () => {
    const found = await all(({ remains }) => remains);
    return CASES.filter((_, i) => found[i]).map(({ block }) => block[0]);
  };

  const staying = await blockAll(new AbortController().signal);
  await all(({ add }) => add);
  for (const reply of await staying.replies) {
    expect(reply).toEqual({ status: "fulfilled", value: expect.stringContaining("job") });
  }
  expect(await remaining()).toEqual([]);

  const disconnect = new AbortController();
  const leaving = await blockAll(disconnect.signal);
  disconnect.abort();
  await leaving.replies;
  if (isNotified) await untilBlocked(url, 0);
  await all(({ add }) => add);
  await untilBlocked(url, 0);
  expect(await remaining()).toEqual(CASES.map(({ block }) => block[0]));
}

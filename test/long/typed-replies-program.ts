// A program for types.test.ts. It states the types that calls infer, and uses the declarations in
// the ways that applications did before replies had types.
export const TYPED_REPLIES = `
import { type CommandArgument, type Commands, createNode, type CreateNodeOptions, joinCluster, type Node, type PlainReply, type Reply, type RingletError, scanKeys, sharedNode, type TransactionOptions, type ReplyFormat, type ReplyTo, type SetOptions, type TextReply } from "ringlet/node";
import { openLocal } from "ringlet/local";
import { type OfflinePage, openPage } from "ringlet/offline";
import { useRead } from "ringlet/react";
import { type CreateClient, createClient, createNode as createEdgeNode, type NodeClient } from "ringlet/web";
import { memberObject, type NodeObject, nodeObject, objectClient, type RegionalClient, regionalObject, shardedClient } from "ringlet/workers";
import { type StoreClient, storeClient } from "ringlet/workers/client";
import { ioredisOptions } from "ringlet/adapters";
import { defineCell } from "ringlet/collections";

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<Actual>(value: Actual): { is<Wanted>(...same: Same<Actual, Wanted> extends true ? [] : [Actual]): void };
declare const page: OfflinePage, object: NodeObject, key: string, keys: string[], bytes: Uint8Array, format: ReplyFormat;
declare const unset: undefined, anything: any, isSet: boolean, id: \`user:\${number}\`;
const node = await createNode({ listen: false });
const text = { as: "text" } as const;

// Every client infers replies.
page.read(["LRANGE", "list", 0, -1], { as: "text" }).map((item) => item.toUpperCase());
const n: number = await node.execute(["INCR", "a"]);
typeOf(page.read<string[]>(["HKEYS", key], { as: "text" })).is<string[]>();
typeOf(await node.execute<number>(["EVAL", "return 1", 0])).is<number>();
typeOf(await page.execute(["INCR", key])).is<number>();
typeOf(await object.execute(["GET", key], text)).is<string | null>();
typeOf(await createClient({ url: "" }).execute(["GET", key], { database: 1 })).is<Uint8Array | null>();
typeOf(await (await createNode({ role: "edge", connect: "" })).execute(["TTL", key])).is<number>();
typeOf(await (await openLocal()).execute(["hGetAll", bytes], text)).is<Map<string, string>>();
typeOf(await Promise.all([node.execute(["del", ...keys]), node.execute(["TYPE", key])])).is<[number, string]>();
typeOf(keys.map((each) => page.read(["GET", each], text))).is<(string | null)[]>();
typeOf(page.read([isSet ? "SCARD" : "GET", key], text)).is<number | string | null>();
const [cursor, found] = await node.execute(["SCAN", 0], text);
typeOf([cursor, found] as const).is<readonly [string, string[]]>();
const stored: ReplyTo<["GET", string], "text"> = null;
// @ts-expect-error: The key may be missing.
const missing: string = await node.execute(["GET", key], text);
// @ts-expect-error: The reply is a number.
const wrong: string = await node.execute(["INCR", key]);
// @ts-expect-error: The format does not exist.
await node.execute(["GET", key], { as: "txt" });
// @ts-expect-error: The option does not exist.
await node.execute(["GET", key], { as: "text", timeout: 1 });
// @ts-expect-error: An object is not an argument.
await node.execute(["SET", key, {}]);

// Live queries infer replies too, as text by default.
const local = isSet ? await openLocal() : undefined;
const { data: names = [] } = useRead(local, ["ZRANGE", "board", 0, 9]);
typeOf(names).is<string[]>();
typeOf(useRead(page, isSet ? ["GET", key] : null, { as: "bytes" }).data).is<Uint8Array | null | undefined>();
typeOf(useRead<{ name: string } | null>(local, ["GET", key], { as: "json", database: 1 }).data?.name).is<string | undefined>();
typeOf(useRead<string[]>(local, ["SORT_RO", key]).data).is<string[] | undefined>();
typeOf(useRead(local, keys).data).is<TextReply | undefined>();
typeOf(local!.live<string[]>(["SORT_RO", key], text).getSnapshot().data).is<string[] | undefined>();
page.live(["LLEN", key]).subscribe((result) => {
  if (result.status === "ready") typeOf(result.data).is<number>();
});
// @ts-expect-error: A page has one database.
page.live(["GET", key], { database: 1 });
// @ts-expect-error: The promise of a database is not a database.
useRead(openLocal(), ["GET", key]);

// Options change the reply, and an argument that may be an option gives both types.
typeOf(await node.execute(["SET", key, key, "EX", 9])).is<"OK" | null>();
typeOf(await node.execute(["SET", key, key, "get"])).is<Uint8Array | null>();
typeOf(await node.execute(["SET", key, key, key])).is<"OK" | Uint8Array | null>();
typeOf(await node.execute(["SET", key, key, anything])).is<"OK" | Uint8Array | null>();
typeOf(await node.execute(["SET", ...keys])).is<"OK" | Uint8Array | null>();
typeOf(await node.execute(["LPOP", key], text)).is<string | null>();
typeOf(await node.execute(["LPOP", key, n], text)).is<string[] | null>();
typeOf(await node.execute(["LPOP", key, ...keys], text)).is<string | string[] | null>();
typeOf(await node.execute(["ZADD", id, 1, key])).is<number>();
typeOf(await node.execute(["ZADD", key, "INCR", 1, key])).is<number | null>();
typeOf(page.read(["ZRANGE", key, key, key], text)).is<string[]>();
typeOf(page.read(["ZRANGE", key, 0, 9, ...keys, "WITHSCORES"], text)).is<string[] | [string, number][]>();
typeOf(page.read(["ZRANGE", key, 0, 9, "REV", "WITHSCORES"], text)).is<[string, number][]>();
typeOf(page.read(["ZRANGE", key, 0, 9, isSet ? "REV" : "WITHSCORES"], text)).is<string[] | [string, number][]>();

// Commands that are not known keep the general types.
typeOf(await node.execute(keys)).is<Reply>();
typeOf(await node.execute(anything)).is<Reply>();
typeOf(await node.execute([key, 1], text)).is<TextReply>();
typeOf(await node.execute([bytes])).is<Reply>();
typeOf(await node.execute(["EVAL", key, 0])).is<Reply>();
typeOf(await node.execute(["GET", key], { as: "json" })).is<unknown>();
typeOf(await node.execute(["GET", key], { as: format })).is<unknown>();

// Code that was written for the general types compiles.
interface User { name: string }
typeOf(await node.execute<User>(["GET", key], { as: "json" })).is<User>();
const user: User = await node.execute(["GET", key], { as: "json" });
(await node.execute(["GET", key])) as string;
(await node.execute(["INCR", key])) as bigint;
(await node.execute(["HGETALL", key], text)) as string[];
(await node.execute(["LRANGE", key, 0, -1], text)) as readonly TextReply[];
node.execute(["GET", key]) as Promise<number>;
page.read(["GET", key]) as string;
const general: Reply = await node.execute(["HGETALL", key]);
const optional: number | undefined = await node.execute(["INCR", key]);
const run = (...command: CommandArgument[]): Promise<TextReply> => node.execute(command, text);
const generic = <C extends readonly CommandArgument[]>(command: C): Promise<Reply> => node.execute(command);
const ofName = <Name extends string>(name: Name): Promise<Reply> => node.execute([name, key]);
async function ofCommand<C extends string[]>(command: C) { const reply = await node.execute(command); const kept: Reply = reply; return kept; }
const bound: (command: string[]) => Promise<Reply> = node.execute.bind(node);
const narrow: { execute(command: string[], options: { as: "text" }): Promise<TextReply> } = node;
typeOf(anything as ReturnType<Node["execute"]>).is<Promise<Reply>>();
const either: TextReply = await (isSet ? node : page).execute(["GET", key], text);
const fake: Pick<Node, "execute"> = { execute: async () => "OK" };
class Wrapper implements Pick<Node, "execute"> {
  execute(command: readonly CommandArgument[], options: { as: "text" }): Promise<TextReply>;
  execute<T = unknown>(command: readonly CommandArgument[], options: { as: "json" }): Promise<T>;
  execute(command: readonly CommandArgument[], options?: { as?: "bytes" }): Promise<Reply>;
  execute(): Promise<unknown> { return Promise.resolve(); }
}

// The types of results follow the options.
typeOf(await node.get("a")).is<Uint8Array | undefined>();
typeOf(await node.get("a", { as: "bytes", database: 1 })).is<Uint8Array | undefined>();
typeOf(await node.get("a", { as: "text" })).is<string | undefined>();
typeOf(await node.get("a", { as: "json" })).is<unknown>();
typeOf(await node.get<number>("a", { as: "json" })).is<number | undefined>();
typeOf(await node.set("a", 1)).is<void>();
typeOf(await node.set("a", 1, {} as SetOptions)).is<void>();
typeOf(await node.set("a", 1, { keepTtl: true })).is<void>();
typeOf(await node.set("a", 1, { nx: true })).is<boolean>();
typeOf(await node.set("a", 1, { xx: true, expiresInMs: 1000 })).is<boolean>();
typeOf(await node.set("a", 1, { get: true, nx: true })).is<Uint8Array | undefined>();
typeOf(await node.set("a", 1, { get: true, as: "text" })).is<string | undefined>();
typeOf(await node.set<number>("a", 1, { get: true, as: "json" })).is<number | undefined>();
typeOf(await node.execute(["PING"])).is<string>();
typeOf(await node.execute(["PING"], { as: "text" })).is<string>();
typeOf(await node.execute<number[]>(["MGET", "a"], { as: "json" })).is<number[]>();
typeOf(await node.transaction([])).is<Reply[]>();
typeOf(await node.transaction([], { as: "text" })).is<TextReply[]>();
const counted = await node.transaction<[number]>([["GET", "a"]], { as: "json" });
typeOf(counted).is<[number]>();

// With the option errors, each reply of a transaction has the type of its command.
typeOf(await node.transaction([["INCR", key], ["GET", key]], { errors: "throw" })).is<[number, Uint8Array | null]>();
typeOf(await object.transaction([["INCR", key], ["EVAL", key, 0]], { errors: "return", as: "text" })).is<[number | RingletError, TextReply]>();
typeOf(await node.transaction(async () => [["HGETALL", key]], { errors: "throw", as: "plain", watch: key })).is<[Record<string, string>]>();
typeOf(await node.transaction(keys.map((each) => ["TTL", each] as const), { errors: "throw" })).is<number[]>();
typeOf(await node.transaction(anything as Commands, { errors: "throw" })).is<Reply[]>();
typeOf(await node.transaction<[User]>([["GET", key]], { errors: "throw", as: "json" })).is<[User]>();
typeOf(await page.transaction([["LLEN", key]], { errors: "return" })).is<[number | RingletError]>();
const [attempts] = await node.transaction([["INCR", key], ["EXPIRE", key, 60]], { errors: "throw" });
typeOf(attempts).is<number>();
// @ts-expect-error: The reply is bytes.
const notText: [string | null] = await node.transaction([["GET", key]], { errors: "throw" });
typeOf(await node.transaction([["INCR", key]])).is<Reply[]>();
typeOf(await node.transaction([["INCR", key]], {} as TransactionOptions)).is<Reply[]>();
typeOf(await node.transaction([["INCR", key]], anything)).is<TextReply[]>();

// Plain replies have objects instead of maps.
const plain = { as: "plain" } as const;
typeOf(await node.execute(["HGETALL", key], plain)).is<Record<string, string>>();
typeOf(await node.execute(["ZRANGE", key, 0, 9, "WITHSCORES"], plain)).is<[string, number][]>();
typeOf(await node.execute(keys, plain)).is<PlainReply>();
typeOf(await node.get(key, plain)).is<string | undefined>();
typeOf(await node.transaction([], plain)).is<PlainReply[]>();
typeOf(useRead(page, ["HGETALL", key], plain).data).is<Record<string, string> | undefined>();

// The types follow the default for as.
const texts = await createNode({ listen: false, as: "text" });
const values = storeClient(key, { as: "json" });
typeOf(texts).is<Node<"text">>();
typeOf(await texts.get(key)).is<string | undefined>();
typeOf(await texts.get(key, { as: "bytes" })).is<Uint8Array | undefined>();
typeOf(await texts.set(key, 1, { get: true })).is<string | undefined>();
typeOf(await texts.set(key, 1, { nx: true })).is<boolean>();
typeOf(await texts.execute(["GET", key], { database: 1 })).is<string | null>();
typeOf(await texts.execute(["GET", key], { as: "bytes" })).is<Uint8Array | null>();
typeOf(await texts.transaction([["GET", key]])).is<TextReply[]>();
typeOf(await texts.transaction([["GET", key]], { as: "bytes" })).is<Reply[]>();
typeOf(await texts.transaction([["GET", key]], { errors: "throw" })).is<[string | null]>();
typeOf(await values.get<User>(key)).is<User | undefined>();
typeOf(await values.execute(["GET", key])).is<unknown>();
typeOf(await values.transaction([])).is<unknown[]>();
const Regional = regionalObject(anything);
for (const each of [
  await sharedNode(plain), await joinCluster(plain), await createNode({ role: "edge", connect: key, ...plain }),
  createClient({ url: key, ...plain }), await openLocal(plain), objectClient(anything, plain), storeClient(key, plain),
  shardedClient(anything, { shards: 2, ...plain }).shard(key), Regional.nearest(anything, {}, plain), Regional.primary({}, plain),
]) typeOf(await each.execute(["HGETALL", key])).is<Record<string, string>>();
typeOf((await openPage({ connect: key, prefixes: key, name: key, as: "text" })).read(["GET", key])).is<string | null>();
useRead(await openLocal(text), ["GET", key]);
ioredisOptions(texts);
defineCell({ name: key, type: key }).writer(texts);
// @ts-expect-error: A Node returns bytes.
const asBytes: Node = texts;
// @ts-expect-error: A NodeObject returns bytes.
const asObject: NodeObject = storeClient(key, text);
// @ts-expect-error: The node has no default.
const asText: Node<"text"> = await createNode({ listen: false });
// @ts-expect-error: The format is not known to the compiler.
await createNode({ as: key });

// Types without a parameter mean bytes, and the earlier formats are still all of ReplyFormat.
typeOf(await sharedNode(anything)).is<Node>();
typeOf(await createNode({} as CreateNodeOptions)).is<Node>();
typeOf(anything as Awaited<ReturnType<typeof createNode>>).is<Node>();
typeOf(anything as ReturnType<typeof storeClient>).is<StoreClient>();
typeOf([anything].map(objectClient)).is<NodeObject[]>();
const labels: Record<ReplyFormat, number> = { bytes: 1, text: 2, json: 3 };
const mockClient: CreateClient = (options) => [options.url.length] as unknown as NodeClient;
const mockStore: typeof storeClient = (target, options) => storeClient(target, { password: options?.password });
const mockNearest: typeof Regional.nearest = (request, env) => anything as RegionalClient;
const wrappedClient: typeof createClient = (options) => createClient({ ...options, password: key });
const wrappedEdge: typeof createEdgeNode = (options) => createEdgeNode({ ...options, password: key });
const wrappedShared: typeof sharedNode = (options, name) => sharedNode({ ...options, listen: false }, name);
const wrappedInstance: typeof joinCluster = (options) => joinCluster({ ...options, secret: key });
const wrappedLocal: typeof openLocal = (options) => openLocal({ ...options, name: key });
const wrappedPage: typeof openPage = (options) => openPage({ ...options });
const wrappedStore: typeof storeClient = (target, options) => storeClient(target, { ...options, password: key });
const wrappedShards: typeof shardedClient = (namespace, options) => shardedClient(namespace, { ...options });
class Double implements Pick<Node, "get" | "set">, Pick<OfflinePage, "get" | "set"> {
  async get(key: CommandArgument, options?: { as?: ReplyFormat }): Promise<any> {}
  async set(key: CommandArgument, value: CommandArgument, options?: SetOptions & { as?: ReplyFormat; get?: boolean }): Promise<any> {}
}
typeOf(await node.get(key, { as: isSet ? "text" : "plain" })).is<string | undefined>();
typeOf(await node.set(key, key, { get: true, as: "plain" })).is<string | undefined>();
await (await createNode({ as: "json" })).set(key, { name: "Ada" });
// @ts-expect-error: Only the default "json" stores objects.
await node.set(key, { name: "Ada" });
for (const scanned of [node, page, object, await openLocal({ as: "plain" }), storeClient(key)]) {
  for await (const name of scanKeys(scanned, "user:*")) typeOf(name).is<string>();
}
for await (const name of scanKeys(node, { prefix: key, as: "bytes" })) typeOf(name).is<Uint8Array>();
typeOf(await node.get<any>(key, { as: "json" })).is<any>();
typeOf(await (isSet ? node : page).get(key, { as: "plain" })).is<string | undefined>();
typeOf(await (isSet ? node : page).set(key, key, { get: true, as: "plain" })).is<string | undefined>();
typeOf(await (isSet ? node : page).get(key)).is<Uint8Array | undefined>();
typeOf(await (isSet ? node : page).get(key, text)).is<string | undefined>();
class Overloaded implements Pick<Node, "get" | "transaction"> {
  get(key: CommandArgument, options: { as: "text" }): Promise<string | undefined>;
  get<T>(key: CommandArgument, options: { as: "json" }): Promise<T | undefined>;
  get(key: CommandArgument, options?: { as?: "bytes" }): Promise<Uint8Array | undefined>;
  get(): Promise<unknown> { return Promise.resolve(); }
  transaction(commands: Commands, options: { as: "text" }): Promise<TextReply[]>;
  transaction<T extends readonly unknown[]>(commands: Commands, options: { as: "json" }): Promise<T>;
  transaction(commands: Commands, options?: { as?: "bytes" }): Promise<Reply[]>;
  transaction(): Promise<unknown> { return Promise.resolve(); }
}
const fakeTransaction: Pick<Node, "transaction"> = { transaction: async () => [1, "OK"] };

// Options may be undefined, and the environment of a Worker needs no annotation.
await createNode({ cluster: { secret: unset, name: unset, peers: unset } });
await node.execute(["PING"], { signal: unset, timeoutMs: unset, database: unset });
await node.set(key, key, { expiresInMs: unset });
export const Store = nodeObject((env) => ({ password: env.TOKEN }));
export const Member = memberObject((env) => ({ cluster: { advertise: env.HOST, secret: env.SECRET } }));
// @ts-expect-error: An annotation is still checked.
nodeObject((env: { TOKEN: string }) => ({ password: env.OTHER }));
`;

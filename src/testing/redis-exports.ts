/**
 * The `ringlet/testing/redis` entry point: the installed node-redis, with clients that connect to
 * in-memory nodes. It has the exports of `redis`, so that it can replace that package and
 * `@redis/client` in a test.
 */
import type * as redis from "redis";
import {
  type Client,
  type Create,
  diversions,
  divertCopies,
  divertedClass,
} from "./node-redis-clients.ts";
import { findFile, noClient, nodesOfFile, outside, requireActual } from "./nodes-of-file.ts";

// The build takes these exports from `real`, because the test has replaced the package.
export * from "redis";

// `redis` adds JSON, search and other modules to a core package, which may be installed alone.
const fullFile = findFile("redis/dist/index.js");
const coreFile =
  findFile("@redis/client/dist/index.js", fullFile) ??
  // The name of the core package in node-redis 4.0.
  findFile("@node-redis/client/dist/index.js", fullFile) ??
  noClient("redis");
const core = requireActual(coreFile) as typeof redis;
const full = requireActual(fullFile ?? coreFile) as typeof redis;

const nodes = nodesOfFile();
const { single, cluster, sentinel } = diversions(nodes);
const real = {
  ...core,
  ...full,
  RedisClient: divertedClass(core.RedisClient, single),
  RedisClientPool: divertedClass(core.RedisClientPool, single),
  RedisCluster: divertedClass(core.RedisCluster, cluster),
  RedisSentinel: divertedClass(core.RedisSentinel, sentinel),
} as typeof redis;
const clientModule = requireActual(coreFile.replace(/index\.js$/, "lib/client/index.js"));
divertCopies(
  (clientModule as { default: { prototype: Client } }).default.prototype,
  nodes.diversionOf,
);

// node-redis needs these for every command, and Jest's jsdom environment lacks them.
if (typeof globalThis.setImmediate !== "function") {
  const { setImmediate, clearImmediate } = outside();
  Object.assign(globalThis, { setImmediate, clearImmediate });
}
if (typeof AbortSignal.timeout !== "function") {
  Object.assign(AbortSignal, { timeout: (ms: number) => outside().AbortSignal.timeout(ms) });
}
// Since version 6.4, node-redis calls unref() on the timer of every command, which in jsdom is a number.
const timer: unknown = setTimeout(() => {});
clearTimeout(timer as number);
if (typeof timer === "number" && !("unref" in Number.prototype)) {
  Object.defineProperty(Number.prototype, "unref", {
    value: Number.prototype.valueOf,
    configurable: true,
    writable: true,
  });
}

/**
 * Returns a function of the real `redis`. If the test has replaced the core package, that function
 * calls this module again, and the inner call goes to the real core package.
 */
function creator(name: Extract<keyof typeof redis, `create${string}`>): Create {
  let isInnerCall = false;
  return (...args) => {
    if (isInnerCall) return (core[name] as unknown as Create)(...args);
    isInnerCall = true;
    try {
      return ((full[name] ?? core[name]) as unknown as Create)(...args);
    } finally {
      isInnerCall = false;
    }
  };
}

/** Like createClient() of node-redis. Clients with the same host and port share a node. */
export const createClient: typeof redis.createClient = single(creator("createClient")) as never;

/** Like createClientPool() of node-redis 5 and later. */
export const createClientPool: typeof redis.createClientPool = single(
  creator("createClientPool"),
) as never;

/** Like createCluster() of node-redis. The node at the first root address has all keys. */
export const createCluster: typeof redis.createCluster = cluster(creator("createCluster")) as never;

/** Like createSentinel() of node-redis 5 and later. Clients with the same `name` share a node. */
export const createSentinel: typeof redis.createSentinel = sentinel(
  creator("createSentinel"),
) as never;

// If the test has replaced the core package, `redis` could not pass on that package's exports.
for (const [name, value] of Object.entries(real)) {
  if (!(name in full)) Reflect.set(full, name, value);
}

/** Deletes all keys at all addresses. Clients stay connected and subscribed. */
export function reset(): void {
  nodes.reset();
}

const own = { createClient, createClientPool, createCluster, createSentinel, reset };
const all: Omit<typeof redis, "default"> & { reset(): void } = { ...real, ...own };

export default all;

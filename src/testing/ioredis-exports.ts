/**
 * The `ringlet/testing` entry point: the installed ioredis, with clients that connect to in-memory
 * nodes. It has the exports of ioredis, so that it can replace that package in a test.
 */
import type * as ioredis from "ioredis";
import { findFile, noClient, nodesOfFile, requireActual } from "./nodes-of-file.ts";
import { type ClientClass, clusterClass, redisClass } from "./redis-class.ts";

// The build takes these exports from `real`, because the test has replaced the package.
export * from "ioredis";

/** A string in Redis. Other values are converted to text. */
export type Scalar = string | number | bigint | boolean | Uint8Array;

/** The initial value of a key: a string, list, stream, set, sorted set or hash, in this order. */
export type InitialValue =
  | Scalar
  | readonly Scalar[]
  | readonly (readonly [id: string, fields: readonly Scalar[]])[]
  | ReadonlySet<Scalar>
  | ReadonlyMap<Scalar, number | { readonly score: number; readonly value?: Scalar }>
  | { readonly [field: string]: Scalar };

/** The options of ioredis, and two options of ioredis-mock. */
export type TestOptions = ioredis.RedisOptions & {
  /** Keys to write when the client is created, in its database and with its `keyPrefix`. */
  readonly data?: { readonly [key: string]: InitialValue };
  /** Sets the node's `notify-keyspace-events`, such as "KEA". */
  readonly notifyKeyspaceEvents?: string;
};

/** The constructors that accept TestOptions. */
export interface TestConstructors {
  new (options: TestOptions): Redis;
  new (portOrUrl: number | string, options: TestOptions): Redis;
  new (port: number, host: string, options: TestOptions): Redis;
}

const real = requireActual(
  findFile("ioredis/built/index.js") ?? noClient("ioredis"),
) as typeof ioredis;
const TestRedis = redisClass(real as unknown as ClientClass, nodesOfFile());

/**
 * An ioredis client of an in-memory node. Clients with the same host and port share a node, and no
 * socket is opened. Throws RingletError BAD_ARGUMENT for invalid `data` or `notifyKeyspaceEvents`.
 *
 * @example
 * const redis = new Redis();
 * await redis.set("greeting", "hello");
 */
export const Redis = TestRedis as unknown as typeof ioredis.Redis & TestConstructors;
export type Redis = ioredis.Redis;

/** A client of the in-memory node at the first startup address, which has all keys. */
export const Cluster = clusterClass(TestRedis, real.Cluster) as unknown as typeof ioredis.Cluster;
export type Cluster = ioredis.Cluster;

/** Deletes all keys at all addresses. Clients stay connected and subscribed. */
export function reset(): void {
  nodesOfFile().reset();
}

export default Redis;

// As in ioredis, the class is also the module that require() returns.
for (const [name, value] of Object.entries({ ...real, default: Redis, Redis, Cluster, reset })) {
  // ioredis 4 exports this static method, and its own would connect to a real server.
  if (name === "createClient") continue;
  Object.defineProperty(Redis, name, {
    value,
    enumerable: true,
    configurable: true,
    writable: true,
  });
}

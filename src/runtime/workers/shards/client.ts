/** Implements shardedClient(), which spreads keys over a fixed number of Durable Objects. */
import { readOptions } from "../../../base/options/options.ts";
import {
  callable,
  choice,
  type SizeOption,
  size,
  text,
  wholeNumber,
} from "../../../base/options/readers.ts";
import { CLIENT_SETTINGS } from "../../../base/settings/client-settings.ts";
import { SettingError } from "../../../base/settings/setting-error.ts";
import { OPERATOR_HEADER } from "../../../base/shard-protocol.ts";
import type { As, AsBytes, AsOrBytes, DefaultFormat } from "../../../client/call-options.ts";
import type { CommandArgument } from "../../../client/pipelined-client.ts";
import { type AnyFormat, REPLY_FORMATS } from "../../../client/reply-format.ts";
import type { ClientCodec } from "../../../codec/client-codec.ts";
import { loadClientCodec } from "../client-codec.ts";
import type { NodeObject } from "../object-api.ts";
import { clientOver } from "../object-client.ts";
import { answerSharded } from "./http.ts";
import { callShards } from "./methods.ts";
import { type ObjectNamespace, ShardObjects } from "./objects.ts";
import { answerOperator, refuseOneShard } from "./operator.ts";
import { Planner, type ShardBy } from "./plan.ts";

/** The options of shardedClient(). */
export interface ShardOptions {
  /** The number of objects, from 1 to 256. It cannot change after the first command. */
  readonly shards: number;
  /** The name of the first object. The others are named "NAME/1" and so on. Default: "main". */
  readonly name?: string | undefined;
  /**
   * Returns the text that is hashed instead of a key. Keys with the same text can be used together
   * in scripts and transactions. The result for a stored key must never change.
   */
  readonly shardBy?: ShardBy | undefined;
  /** The maximum size of an HTTP request body. Each shard also applies its own. Default: 16 MiB. */
  readonly webMessageBytes?: SizeOption | undefined;
}

/** The methods of a Durable Object, for a store that consists of several objects. */
export interface ShardedClient<F extends AnyFormat = "bytes"> extends NodeObject<F> {
  /**
   * Returns the single object that owns a key, for example to open a WebSocket to it. Use it only
   * for keys of that shard, because other keys that it stores cannot be found.
   */
  shard(key: CommandArgument): NodeObject<F>;
}

/** Returns a client for shards, whose calls return the format `as` by default. */
export function shardedClient<F extends AnyFormat = "bytes">(
  namespace: ObjectNamespace,
  options: ShardOptions & As<F>,
): ShardedClient<DefaultFormat<F>>;
/**
 * Returns a client that spreads keys over several Durable Objects by their Redis Cluster hash slot.
 * It runs in the Worker and has no state. Throws RingletError BAD_SETTING.
 *
 * ```js
 * export const Store = nodeObject((env) => ({ password: env.PASSWORD }));
 * export default { fetch: (request, env) => shardedClient(env.STORE, { shards: 4 }).fetch(request) };
 * ```
 *
 * @param namespace The binding of a class from nodeObject().
 */
export function shardedClient<F extends AnyFormat = "bytes">(
  namespace: ObjectNamespace,
  options: ShardOptions & AsOrBytes<F>,
): ShardedClient<DefaultFormat<F>>;
/** The signature for types that see only the last overload, such as Parameters. */
export function shardedClient<_F extends AnyFormat = "bytes">(
  namespace: ObjectNamespace,
  options: ShardOptions & AsBytes,
): ShardedClient;
export function shardedClient(namespace: ObjectNamespace, options: ShardOptions): ShardedClient {
  // Every property of a stub is a function, so only the missing fetch() identifies a namespace.
  const { getByName, fetch } = (namespace ?? {}) as { getByName?: unknown; fetch?: unknown };
  if (typeof getByName !== "function" || fetch !== undefined) {
    throw new SettingError("namespace", "expected a Durable Object binding, such as env.STORE");
  }
  const limit = CLIENT_SETTINGS.webMessageBytes;
  const readers = {
    shards: wholeNumber(1, 256),
    name: text,
    shardBy: callable<ShardBy>(),
    webMessageBytes: size(limit.min, limit.max),
    as: choice(REPLY_FORMATS),
  };
  const {
    shards,
    name = "main",
    shardBy,
    webMessageBytes,
    as,
  } = readOptions(readers, options ?? {});
  if (shards === undefined) {
    throw new SettingError("shards", "set the number of objects, as in { shards: 4 }");
  }
  const planner = new Planner(shards, shardBy);
  const objects = new ShardObjects(namespace, name, shards);
  const maxBodyBytes = webMessageBytes ?? limit.default;
  // Most requests go to one shard unchanged, and need no codec.
  let loaded: ClientCodec | undefined;
  const codec = () => (loaded ??= loadClientCodec());
  const parts = { planner, objects, codec, maxBodyBytes };
  return {
    ...clientOver(
      (method, args) => callShards(parts, method, args),
      (request) =>
        request.headers.has(OPERATOR_HEADER)
          ? answerOperator(parts, request)
          : answerSharded(parts, request),
      as,
    ),
    shard(key) {
      const shard = planner.shardOfKey(key);
      return clientOver(
        (method, args) => objects.call(shard, method, args),
        async (request) =>
          request.headers.has(OPERATOR_HEADER) && shards > 1
            ? refuseOneShard()
            : objects.fetch(shard, () => new Request(request.clone())),
        as,
      );
    },
  };
}

/** A node that is alone, in a Durable Object. Its kernel is imported here only: a Worker with members alone does not load it. */
import { RingletError } from "../../base/errors.ts";
import type { NodeParts } from "../../node/node.ts";
import types from "../../types.wasm";
import { type NodeObjectClass, type NodeObjectOptions, objectClass } from "./node-object.ts";

/**
 * A class of Durable Objects that are nodes, each of them alone. One begins with its first request, with the data that it had; one that cannot
 * begin (see createNode() of `ringlet/node`) rejects the request with the reason, and tries again with the next. The Worker needs the
 * compatibility flag `nodejs_compat`, and the class storage with SQLite.
 *
 * ```js
 * export const Cache = nodeObject((env) => ({ password: env.PASSWORD }));
 * export default { fetch: (request, env) => env.CACHE.getByName("cache").fetch(request) };
 * ```
 *
 * `groups`: `collections` of this module, for a node whose clients use those; without them it starts sooner.
 */
export const nodeObject = <Env>(
  configure: (env: Env) => NodeObjectOptions,
  groups?: NodeParts["groups"],
): NodeObjectClass<Env> =>
  objectClass((env) => {
    const options = configure(env);
    if ("cluster" in options) {
      throw new RingletError(
        "OBJECT_IS_ALONE",
        "nothing was started: a node of nodeObject() is alone, and memberObject() makes members of a ring (cluster)",
      );
    }
    return { options, groups, kernel: types };
  });

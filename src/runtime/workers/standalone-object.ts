/**
 * Implements nodeObject(), which runs a standalone node in a Durable Object. Only this file imports
 * the standalone kernel, so a Worker with only ring members does not load it.
 */
import { RingletError } from "../../base/errors.ts";
import type { NodeParts } from "../../node-lifecycle/node.ts";
import types from "../../types.wasm";
import { objectClass } from "./node-object.ts";
import type { AnyEnv, DurableNodeClass } from "./object-api.ts";
import type { NodeObjectOptions } from "./object-options.ts";

/**
 * Creates a Durable Object class whose instances are standalone nodes. The Worker needs the
 * `nodejs_compat` compatibility flag, and the class must use SQLite storage.
 *
 * An object starts on its first request and loads its persisted data. If it cannot start, the
 * request rejects with the reason (see createNode() of `ringlet/node`), and the next request tries
 * again.
 *
 * ```js
 * export const Cache = nodeObject((env) => ({ password: env.PASSWORD }));
 * export default { fetch: (request, env) => env.CACHE.getByName("cache").fetch(request) };
 * ```
 *
 * @param configure Returns the node's options for the Worker's environment.
 * @param groups Pass `collections` from `ringlet/workers` if clients use collections. The node
 * starts faster without it.
 */
export const nodeObject = <Env = AnyEnv>(
  configure: (env: Env) => NodeObjectOptions,
  groups?: NodeParts["groups"],
): DurableNodeClass<Env> =>
  objectClass((env) => {
    const options = configure(env);
    if ("cluster" in options) {
      throw new RingletError(
        "OBJECT_IS_ALONE",
        "nothing was started: nodeObject() creates standalone nodes. Use memberObject() for a ring member (cluster)",
      );
    }
    return { options, groups, kernel: types };
  });

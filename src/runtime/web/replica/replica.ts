/** Implements replica() for a runtime's way of loading the kernel. */
import type { ReplicaOption } from "../../../client/replica-api.ts";
import type { ReplicaFactory } from "../../../client/replica-hook.ts";
import { ClientReplica, type ReplicaPlatform } from "../../../replica/client-replica.ts";
import { type ReplicaOptions, readReplicaOptions } from "../../../replica/replica-options.ts";

/**
 * Makes a client keep a copy of the keys under some prefixes, and answer their reads from it. Pass
 * the result to createClient(). The copy is loaded at the first read. Throws RingletError
 * BAD_SETTING for invalid options.
 *
 * @example
 * const db = createClient({ url, replica: replica({ prefixes: ["price:"] }) });
 * await db.execute(["ZINCRBY", "price:top", 1, "tea"]); // runs on the server
 * await db.execute(["ZRANGE", "price:top", 0, 9]); // runs locally, and sees that write
 */
export type CreateReplica = (options: ReplicaOptions) => ReplicaOption;

export function replicaMaker(loadKernel: ReplicaPlatform["loadKernel"]): CreateReplica {
  const platform = { loadKernel, warn: (message: string) => console.warn(message) };
  return (options) => {
    const settings = readReplicaOptions(options);
    const factory: ReplicaFactory = {
      attach: (client) => new ClientReplica(client, platform, settings),
    };
    return factory;
  };
}

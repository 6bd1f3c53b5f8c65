/** Implements memberObject(), which runs a ring member in a Durable Object. */
import { RingletError } from "../../base/errors.ts";
import { readOptions } from "../../base/options/options.ts";
import type { AddressOption } from "../../base/options/readers.ts";
import { SettingError } from "../../base/settings/setting-error.ts";
import { CLUSTER_READERS, type GivenCluster } from "../../cluster/placement/cluster-readers.ts";
import kernel from "../../kernel.wasm";
import { capabilityList, type GivenCapability } from "../../link/given-capabilities.ts";
import { collections, collectionsThatWarn } from "../../node-lifecycle/groups.ts";
import type { MemberParts } from "./member-parts.ts";
import { objectClass } from "./node-object.ts";
import type { AnyEnv, DurableNodeClass } from "./object-api.ts";
import { memberParts } from "./object-member.ts";
import type { NodeObjectOptions } from "./object-options.ts";
import { WorkerTransport } from "./transport.ts";

/** The options of memberObject(). */
export interface MemberObjectOptions extends NodeObjectOptions {
  /**
   * Application-defined capabilities to negotiate with other members. RINGLET MEMBERS shows the
   * results.
   */
  readonly capabilities?: readonly GivenCapability[] | undefined;
  /** The ring to join. Its members must use WebSocket links. */
  readonly cluster: Omit<GivenCluster, "listen" | "advertise"> & {
    /** The address at which other members reach this Worker, as written in `peers` or `seeds`. */
    readonly advertise: AddressOption;
  };
}

const { listen: _, ...READERS } = CLUSTER_READERS;

/**
 * Creates a Durable Object class whose instances are ring members. The requirements and startup
 * behavior are the same as for nodeObject(). Requests fail with OBJECT_NEEDS_CLUSTER if `configure`
 * returns no `cluster` option.
 *
 * ```js
 * export const Member = memberObject((env) => ({
 *   cluster: {
 *     peers: "db1.example.com,db2.example.com,edge.example.com:443",
 *     advertise: "edge.example.com:443",
 *     secret: env.SECRET,
 *   },
 *   password: env.PASSWORD,
 * }));
 * ```
 */
export const memberObject = <Env = AnyEnv>(
  configure: (env: Env) => MemberObjectOptions,
): DurableNodeClass<Env> =>
  objectClass((env) => {
    const { cluster, capabilities, ...options } = configure(env);
    if (cluster === undefined) {
      throw new RingletError(
        "OBJECT_NEEDS_CLUSTER",
        "nothing was started: memberObject() needs the cluster option. Use nodeObject() for a standalone node",
      );
    }
    const groups = options.log === undefined ? collectionsThatWarn(console.warn) : collections;
    const member = join(cluster, capabilities);
    const isOpen = cluster.secret === undefined && options.requireEncryption === false;
    if (isOpen && options.protectedMode !== false) {
      throw new RingletError(
        "SECRET_REQUIRED",
        "nothing was started: memberObject() needs cluster.secret, because anyone who reaches the Worker could otherwise read and change the data as a member",
      );
    }
    return { options, member, groups, kernel };
  });

function join(given: unknown, capabilities: unknown): MemberParts {
  const cluster = readOptions(READERS, given, { at: "cluster" });
  const { advertise, tokens = [] } = cluster;
  if (advertise === undefined) {
    throw new SettingError(
      "cluster",
      "set advertise, which is the address at which other members reach this Worker",
    );
  }
  if (![tokens, cluster.peers, cluster.join].some((list) => list?.length)) {
    throw new SettingError(
      "cluster",
      "list all members in peers, or name a running member in join, or set tokens",
    );
  }
  return memberParts({
    options: { ...cluster, tokens, listen: advertise },
    transport: new WorkerTransport(),
    capabilities:
      capabilities === undefined ? undefined : capabilityList(capabilities, "capabilities"),
  });
}

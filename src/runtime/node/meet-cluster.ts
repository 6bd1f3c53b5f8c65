/**
 * Determines the topology at startup if it does not come from the seed list. The topology is read
 * from the data directory, or obtained by joining a running cluster.
 */
import { RingletError } from "../../base/errors.ts";
import { formatHostPort, type HostPort, isAnywhere, parseHostPort } from "../../base/host-port.ts";
import type { Logger } from "../../base/logger.ts";
import { requiresAuth } from "../../base/settings/requires-auth.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { ClusterParts } from "../../node/membership.ts";
import { joinCluster } from "../../ring/membership/joiner.ts";
import { keepTopology, readTopology, readVotes } from "../../ring/membership/persisted.ts";
import { DEFAULT_CLUSTER_NAME } from "../../ring/placement/cluster-options.ts";
import { checkName } from "../../ring/placement/topology.ts";
import type { Persistence } from "../../store/persistence.ts";
import { strictNameOf } from "../../store/strict-setting.ts";
import { nodeRuntime } from "./node-runtime.ts";

export interface MeetClusterParts extends Omit<ClusterParts, "persisted"> {
  readonly settings: Settings;
  readonly log: Logger;
  readonly persistence: Persistence | undefined;
}

export async function meetCluster(parts: MeetClusterParts): Promise<ClusterParts["persisted"]> {
  const { options, persistence } = parts;
  const votes = persistence && (await readVotes(persistence));
  const persisted = persistence && (await readTopology(persistence));
  const name = options.name ?? DEFAULT_CLUSTER_NAME;
  if (persisted !== undefined && persisted.document.cluster !== name) {
    throw new RingletError(
      "OTHER_CLUSTER",
      `the data directory belongs to a member of the cluster ${persisted.document.cluster}, but the node was started for ${name}: correct --cluster-name, or use another directory`,
    );
  }
  if (persisted !== undefined || options.join === undefined) return { topology: persisted, votes };
  const topology = await join(parts, options.join, name);
  if (persistence !== undefined) await keepTopology(persistence, topology);
  return { topology, votes };
}

function join(
  { options, transport, crypto, codec, settings, log }: MeetClusterParts,
  members: readonly string[],
  cluster: string,
) {
  // Validate the names locally, because the cluster's error message would be less specific.
  for (const what of ["datacenter", "rack"] as const) {
    const name = options[what];
    if (name !== undefined) checkName(what, name);
  }
  const address = options.advertise ?? options.listen;
  if (isAnywhere(address.host) || address.port === 0) {
    throw new RingletError(
      "CANNOT_JOIN",
      `the other members cannot reach this node at ${formatHostPort(address)}: set --dyn-advertise to a reachable address`,
    );
  }
  const { security, secret = security?.key.secret } = options;
  return joinCluster({
    transport,
    crypto,
    codec,
    log,
    cluster,
    runtime: nodeRuntime,
    ...(secret === undefined ? {} : { secret }),
    requireEncryption: settings.get("requireEncryption"),
    members: members.map(addressOf),
    joining: {
      address,
      datacenter: options.datacenter,
      rack: options.rack,
      strict: strictNameOf(settings.get("strictDatabases")),
      requiresAuth: requiresAuth(settings),
    },
  });
}

function addressOf(text: string): HostPort {
  const address = parseHostPort(text);
  if (address !== undefined) return address;
  throw new RingletError("CANNOT_JOIN", `${text} is not a valid member address: use host:port`);
}

/** Completes cluster options with the answers of the seed provider or the name service. */
import { RingletError } from "../base/errors.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { ClusterOptions } from "../cluster/placement/cluster-options.ts";
import { readPeerList } from "../cluster/placement/peer-list.ts";
import { askSeeds, type SeedLookup } from "./ask-seeds.ts";
import { findOwnPeer, type HostLookup, type ListenSource } from "./own-peer.ts";
import type { SeedSource } from "./seed-source.ts";

export interface MemberSources {
  readonly options: ClusterOptions;
  /** The seed provider to ask for more members, if any. */
  readonly seedSource: SeedSource | undefined;
  /** With `peers`, the option that set `options.listen`. The node's entry supplies the rest. */
  readonly listenSource?: ListenSource;
}

export interface FindMembersParts {
  readonly seeds: SeedLookup;
  readonly hosts: HostLookup;
  readonly runtime: Runtime;
  readonly log: Logger;
}

/**
 * Queries the seed provider, or finds this node in `peers`. Rejects with RingletError BAD_PEERS, or
 * any error of askSeeds(), readPeerList() and findOwnPeer().
 */
export async function findMembers(
  { options, seedSource, listenSource = "default" }: MemberSources,
  { seeds, hosts, runtime, log }: FindMembersParts,
): Promise<ClusterOptions> {
  if (options.peers !== undefined) {
    if (seedSource !== undefined) {
      throw new RingletError(
        "BAD_PEERS",
        "--peers and --dyn-seed-provider cannot be combined: remove one of them",
      );
    }
    const { peers } = readPeerList(options);
    const parts = { lookup: hosts, runtime, log };
    return { ...options, ...(await findOwnPeer(peers, { ...options, listenSource }, parts)) };
  }
  if (options.replicas !== undefined) {
    throw new RingletError("BAD_PEERS", "replicas applies only with peers: also set peers");
  }
  if (seedSource === undefined) return options;
  const asked = await askSeeds(seedSource, { lookup: seeds, runtime, log });
  log.info("Received the member list from the seed provider.", { members: asked.length });
  return { ...options, seeds: [...new Set([...(options.seeds ?? []), ...asked])] };
}

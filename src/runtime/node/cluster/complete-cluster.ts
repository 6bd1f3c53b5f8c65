/**
 * Completes cluster options from external sources: the secret and key files, the seed provider,
 * and the name service.
 */
import type { OwnerStart } from "../../../autopilot/parts.ts";
import { messageOf, RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import type { ClusterOptions } from "../../../cluster/placement/cluster-options.ts";
import { checkPreviousSecret, checkSecret } from "../../../cluster/placement/topology.ts";
import { findMembers, type MemberSources } from "../../../conf/find-members.ts";
import type { PeerSecurity } from "../../../link/dnode/peer-security.ts";
import type { PeersStart } from "../../../node-lifecycle/start/meet-parts.ts";
import { readNamedFile } from "../files/named-file.ts";
import { loadPemKey } from "../files/pem-key.ts";
import { nodeHostLookup } from "../net/host-lookup.ts";
import { nodeRuntime } from "../node-runtime.ts";
import { nodeSeedLookup } from "./seed-lookup.ts";

/** Cluster options whose external sources have not been read yet. */
export interface IncompleteCluster extends MemberSources {
  /** The file that holds the cluster secret. */
  readonly secretFile: string | undefined;
  readonly previousSecretFile?: string | undefined;
  /** Dynomite-compatible encryption and its key file. Undefined if it is not used. */
  readonly security: SecurityFile | undefined;
  /** With `peers`, the hooks of startWithPeers(). */
  readonly peersStart?: PeersStart;
  /** Set for a member that the autopilot starts. */
  readonly piloted?: Pick<OwnerStart, "transport" | "joined"> & { readonly hasOthers: boolean };
}

export interface SecurityFile extends Omit<PeerSecurity, "key"> {
  readonly keyFile: string;
}

/**
 * Reads the files, and queries the seed provider or finds this node in `peers`. Throws RingletError
 * SECRET_UNREADABLE, PEM_*, or any error of findMembers().
 */
export async function completeCluster(
  cluster: IncompleteCluster,
  log: Logger,
): Promise<ClusterOptions> {
  const options = readClusterFiles(cluster);
  const parts = { seeds: nodeSeedLookup, hosts: nodeHostLookup(), runtime: nodeRuntime, log };
  return findMembers({ ...cluster, options }, parts);
}

/**
 * Returns the options with the secret and key read from their files. Throws RingletError
 * SECRET_UNREADABLE, BAD_SECRET or PEM_*.
 */
export function readClusterFiles(cluster: IncompleteCluster): ClusterOptions {
  const { options, secretFile, previousSecretFile, security } = cluster;
  const complete = {
    ...options,
    ...(secretFile === undefined ? {} : { secret: readSecret(secretFile) }),
    ...(previousSecretFile && { previousSecret: readPreviousSecret(previousSecretFile) }),
    ...(security === undefined ? {} : { security: withKey(security) }),
  };
  checkPreviousSecret(complete);
  return complete;
}

function withKey({ keyFile, ...security }: SecurityFile): PeerSecurity {
  return { ...security, key: loadPemKey(keyFile) };
}

/** The file may be empty, so that a deployment can keep the setting between rotations. */
function readPreviousSecret(path: string): string {
  return readNamedFile(path, "SECRET_UNREADABLE", "the previous cluster secret").trim();
}

function readSecret(path: string): string {
  // Editors add a trailing newline, which is not part of the secret.
  const secret = readNamedFile(path, "SECRET_UNREADABLE", "the cluster secret").trim();
  try {
    checkSecret(secret);
  } catch (cause) {
    throw new RingletError("BAD_SECRET", `${path}: ${messageOf(cause)}`, { cause });
  }
  return secret;
}

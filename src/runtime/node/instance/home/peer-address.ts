/** Chooses the address at which the standbys of a home reach its owner. */
import { RingletError } from "../../../../base/errors.ts";
import { type HostPort, isAnywhere, isLoopback, LOCAL_HOST } from "../../../../base/host-port.ts";
import { DEFAULT_PEER_PORT } from "../../../../cluster/placement/cluster-options.ts";
import { localHostTowards } from "../../net/own-address.ts";
import type { HomeInstanceOptions } from "./home-options.ts";

/**
 * Opens the peer port through `listen`, and resolves to its address. `bucket` is undefined for a
 * directory. The address is published in the bucket, so a default port that is in use can be
 * replaced by any other. Rejects with ListenError.
 */
export async function listenForPeers(
  { listen: given, advertise }: HomeInstanceOptions,
  bucket: URL | undefined,
  listen: (address: HostPort) => Promise<number>,
): Promise<HostPort> {
  const towards = advertise?.host ?? hostOf(bucket);
  const wildcard = towards.includes(":") ? "::" : "0.0.0.0";
  const loopback = towards === "localhost" ? LOCAL_HOST : towards;
  const host = given.host ?? (isLoopback(towards) ? loopback : wildcard);
  const fixed = given.port ?? (advertise?.port || undefined);
  const port = await listen({ host, port: fixed ?? DEFAULT_PEER_PORT }).catch((error) => {
    const isInUse = error instanceof RingletError && error.code === "LISTEN_IN_USE";
    if (fixed !== undefined || !isInUse) throw error;
    return listen({ host, port: 0 });
  });
  return { host, port };
}

/** Returns the address to publish, or undefined if there is no route to the bucket. */
export async function publishedAddress(
  listening: HostPort,
  advertise: HostPort | undefined,
  bucket: URL | undefined,
): Promise<HostPort | undefined> {
  const named = advertise?.host ?? listening.host;
  const towards = { host: hostOf(bucket), port: Number(bucket?.port) || 443 };
  const host = isAnywhere(named) ? await localHostTowards([towards], named) : named;
  return host === undefined ? undefined : { host, port: advertise?.port || listening.port };
}

const hostOf = (bucket: URL | undefined): string =>
  bucket?.hostname.replace(/^\[|\]$/g, "") ?? LOCAL_HOST;

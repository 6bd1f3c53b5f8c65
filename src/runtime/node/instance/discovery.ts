/** Resolves the `discover` option to the peer addresses of instances. */
import { isIP } from "node:net";
import { PartialDiscoveryError } from "../../../autopilot/discovery.ts";
import { messageOf, RingletError } from "../../../base/errors.ts";
import { type HostPort, parseHostPort } from "../../../base/host-port.ts";
import { wrongOption } from "../../../base/options/options.ts";
import { address } from "../../../base/options/readers.ts";
import { SettingError } from "../../../base/settings/setting-error.ts";
import { DEFAULT_PEER_PORT } from "../../../cluster/placement/cluster-options.ts";
import { splitPeers } from "../../../cluster/placement/cluster-readers.ts";
import { addressesOf } from "../net/host-lookup.ts";

/** Rejects with RingletError NOT_RESOLVED or BAD_SETTING, or the error of the user's function. */
export type Discover = () => Promise<readonly HostPort[]>;

/** `listen` is this instance's peer address. Throws SettingError. */
export function discoveryOf(option: unknown, listen: HostPort): Discover {
  const port = listen.port || DEFAULT_PEER_PORT;
  // A lookup cannot be cancelled, so a call waits for the lookups of an earlier call that timed out.
  let running: Promise<HostPort[]> | undefined;
  const resolveOnce = (names: readonly HostPort[]) => {
    running ??= resolve(names, listen).finally(() => {
      running = undefined;
    });
    return running;
  };
  if (typeof option === "function") {
    return async () => resolveOnce(readNames(await option(), port));
  }
  const names = readNames(option, port);
  if (names.length === 0) throw new SettingError("discover", `it is empty: expected ${WANTED}`);
  return () => resolveOnce(names);
}

const WANTED = 'a DNS name such as "app.internal" or "app.internal:8101", or a list of addresses';

function readNames(given: unknown, port: number): HostPort[] {
  const entries = typeof given === "string" ? splitPeers(given) : given;
  if (!Array.isArray(entries)) throw wrongOption("discover", WANTED, given);
  return entries.map((entry) => {
    if (typeof entry !== "string") return address(entry, "discover");
    const host = entry.trim();
    if (isIP(host) !== 0) return { host, port };
    const found = parseHostPort(host) ?? parseHostPort(`${host}:${port}`);
    if (found !== undefined) return found;
    // A URL may hold a password.
    const shown = host.includes("://") ? "a URL" : JSON.stringify(host);
    throw new SettingError("discover", `expected ${WANTED}, not ${shown}`);
  });
}

/**
 * Ignores a name that does not exist if another name does, because the name of a stopped instance
 * may disappear. A name whose lookup has failed may belong to a running cluster.
 */
async function resolve(names: readonly HostPort[], listen: HostPort): Promise<HostPort[]> {
  const family = isIP(listen.host) || 4;
  const lookUp = async ({ host, port }: HostPort) =>
    (await addressesOf(host)).map((found) => ({ host: found, port }));
  const results = await Promise.allSettled(names.map(lookUp));
  const all = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
  const usable = all.filter(({ host }) => isIP(host) === family);
  const failed = results.find((result) => result.status === "rejected");
  if (failed !== undefined) {
    const problem = `${messageOf(failed.reason)}. Check the name servers of this machine`;
    if (usable.length === 0) throw new RingletError("NOT_RESOLVED", problem);
    throw new PartialDiscoveryError(problem, usable);
  }
  if (usable.length !== 0 || names.length === 0) return usable;
  const listed = names.map(({ host }) => host).join(", ");
  throw new RingletError(
    "NOT_RESOLVED",
    all.length === 0
      ? `the name ${listed} does not resolve. It must list every instance, also before it is ready (in Kubernetes, use a headless Service with publishNotReadyAddresses: true)`
      : `${listed} has no IPv${family} address. Set dynListen (--dyn-listen) to ${family === 4 ? "[::]" : "0.0.0.0"}:${listen.port}`,
  );
}

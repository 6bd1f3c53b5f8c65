/** Resolves the host names of `--peers` and `discover`, and lists the addresses of this machine. */

import type { LookupAddress } from "node:dns";
import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import type { HostLookup } from "../../../conf/own-peer.ts";
import { hasFreeDescriptors } from "../descriptors/probe.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";
import { addressesInHostsFile } from "./hosts-file.ts";
import { lookUp, lookupTimeout, NameLookups } from "./name-lookups.ts";

/** How long one attempt waits for a lookup, in ms. The next attempt gets a later answer. */
const TIMEOUT_MS = 3000;

export function nodeHostLookup(): HostLookup {
  const lookups = new NameLookups();
  const lookUpInTime = (host: string) =>
    new Promise<LookupAddress[]>((resolve, reject) => {
      const timer = setTimeout(() => reject(lookupTimeout(host, TIMEOUT_MS)), TIMEOUT_MS);
      lookups
        .addressesOf(host, TIMEOUT_MS)
        .then(resolve, reject)
        .finally(() => clearTimeout(timer));
    });
  return {
    addressesOf: (host) => addressesOf(host, lookUpInTime),
    configuredAddressesOf: (host) => addressesInHostsFile(host),
    localAddresses: () =>
      Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
  };
}

/** Like HostLookup.addressesOf(). By default, it waits for as long as the system resolver does. */
export async function addressesOf(host: string, find = lookUp): Promise<string[]> {
  if (isIP(host) !== 0) return [host];
  try {
    return (await find(host)).map(({ address }) => address);
  } catch (error) {
    const isUnknown = /NOTFOUND|NODATA/.test((error as NodeJS.ErrnoException).code ?? "");
    // A resolver that cannot open its files and sockets may report that the name does not exist.
    if (isUnknown && hasFreeDescriptors()) return [];
    throw error;
  }
}

/**
 * Recognizes a second process that runs as the same member, such as one with a copied data
 * directory. A hello has the sender's `address`, and `listensAnywhere` if its listener has a wildcard
 * address.
 */
import { formatHostPort, type HostPort, isAnywhere, parseHostPort } from "../base/host-port.ts";
import type { HelloFacts, LinkSession } from "./link.ts";

/** Returns the fields of a hello that say where this node runs. */
export const addressFacts = (advertised: HostPort, listen: HostPort) => ({
  address: formatHostPort(advertised),
  ...(isAnywhere(listen.host) && { listensAnywhere: true }),
});

/** Returns the address in a hello, if it has one that can be dialled. */
export function addressIn({ state }: HelloFacts): HostPort | undefined {
  const address = typeof state.address === "string" ? parseHostPort(state.address) : undefined;
  return address && address.port !== 0 && !isAnywhere(address.host) ? address : undefined;
}

/** Returns false if two processes need the same listener, so that one of them must have exited. */
export const mayRunTogether = (one: HelloFacts, other: HelloFacts): boolean =>
  one.state.address !== other.state.address || other.state.listensAnywhere === true;

/** Explains why the process with the hello `second` is refused. connectedAddressIn() parses it. */
export function alreadyConnected(present: LinkSession, second: HelloFacts): string {
  const [first, other] = [present.peer, second].map(addressIn);
  const at = first ? formatHostPort(first) : present.remoteAddress;
  const refused = other ? `the process at ${formatHostPort(other)}` : "a second process";
  return `this member is already connected at ${at}, so ${refused} is refused while the first one answers. A new member needs an empty data directory, not a copy`;
}

/** Returns the address of the first process, if a failure quotes alreadyConnected(). */
export const connectedAddressIn = (failure: string): HostPort | undefined =>
  parseHostPort(/this member is already connected at (\S+),/.exec(failure)?.[1] ?? "");

/** Finds the members that an operator has declared lost, and pairs them with their replacements. */
import { addressKey, formatHostPort, parseAddress } from "../../../base/host-port.ts";
import { type DocumentMember, isPiloted, type TopologyDocument } from "../document.ts";
import { refused } from "../edits.ts";
import type { WantedChange } from "../messages.ts";
import { rackOf } from "../plans.ts";

export const addressOf = ({ address }: DocumentMember): string => formatHostPort(address);

export const addressesOf = (members: readonly DocumentMember[]): string =>
  members.map(addressOf).join(", ");

/** Returns the members of a host, peer address, place, rack or datacenter. Throws RING_REFUSED. */
export function membersNamed({ members, recovery }: TopologyDocument, name: string) {
  const named = members.filter((member) => {
    const at = withDefaultPort(name, member.address.port);
    if (at !== undefined && addressKey(at) === addressKey(member.address)) return true;
    return [member.datacenter, rackOf(member), member.place].includes(name);
  });
  if (named.length > 0) return named;
  const datacenters = [...new Set(members.map(({ datacenter }) => datacenter))].join(", ");
  const resume = recovery
    ? `. To continue or check the last recovery, run ringlet recover --confirm ${recovery.id}`
    : "";
  if (isPiloted({ members })) {
    throw refused(
      `${JSON.stringify(name)} is not the host or peer address of an owner; nothing was changed. The owners are ${addressesOf(members)}${resume}`,
    );
  }
  throw refused(
    `${JSON.stringify(name)} is not a host, peer address, rack or datacenter of this cluster; nothing was changed. The members are ${addressesOf(members)}, in ${datacenters}${resume}`,
  );
}

/**
 * Returns the members that replace those in `lost`, with one entry of `by` for each name. A
 * replacement without a port uses the ports of the lost machine. Throws RING_REFUSED.
 */
export function replacementsOf(
  document: TopologyDocument,
  lost: readonly string[],
  by: readonly string[],
): WantedChange["adds"] {
  const wrongCount = () =>
    refused(
      "--by needs one new host for each host in --lost, in the same order; nothing was changed. Give a port only to replace a single member",
    );
  if (by.length > 0 && by.length !== lost.length) throw wrongCount();
  const adds = by.flatMap((name, at) =>
    membersNamed(document, lost[at]!).map((member) => {
      const address = withDefaultPort(name, member.address.port);
      if (address !== undefined && address.port !== 0) return { address, instead: member.place };
      throw refused(`--by ${JSON.stringify(name)} is not a host or host:port; nothing was changed`);
    }),
  );
  const addresses = new Set(adds.map(({ address }) => addressKey(address)));
  const replaced = new Set(adds.map(({ instead }) => instead));
  if (Math.min(addresses.size, replaced.size) < adds.length) throw wrongCount();
  return adds;
}

const withDefaultPort = (name: string, port: number) =>
  parseAddress(name) ?? parseAddress(`${name}:${port}`) ?? parseAddress(`[${name}]:${port}`);

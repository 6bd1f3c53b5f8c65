/**
 * Decides whom a member dials if it starts from its data directory at another address. The
 * directory may have been moved or copied, and only the configured addresses say which cluster the
 * operator means. See src/gossip/README.md.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { addressKey, formatHostPort, type HostPort, isAnywhere } from "../../base/host-port.ts";
import { readDocument } from "../../cluster/membership/document.ts";
import type { AddressSearch } from "../../cluster/membership/member-search.ts";
import { memberIn } from "../../cluster/membership/peer-survey.ts";
import { keepTopology, type PersistedTopology } from "../../cluster/membership/persisted.ts";
import { readAddresses } from "../../cluster/peers/persisted-records.ts";
import { buildTopology } from "../../cluster/placement/topology.ts";
import { asFormer, isFormer } from "../../link/former-address.ts";
import type { HelloFacts } from "../../link/link.ts";
import type { MeetClusterParts } from "./meet-parts.ts";
import { forgetAddresses, surveyOnce } from "./meet-peers.ts";

export interface Located {
  readonly topology: PersistedTopology | undefined;
  readonly search: AddressSearch | undefined;
}

/** The member to which a data directory belongs. */
interface StoredMember {
  readonly id: string;
  readonly origin: string;
  /** True if the autopilot runs the member. Discovery then takes the place of a list. */
  readonly isPiloted: boolean;
  /** The last known addresses of all members, by member ID. */
  readonly addresses: ReadonlyMap<string, HostPort>;
}

/**
 * Returns the topology with which a member that has persistence starts, and where it looks for the
 * others. `listed` has the addresses in `peers`, `seeds` or `join`. Rejects with RingletError
 * DUPLICATE_MEMBER, before anything is written, if the member still runs elsewhere.
 */
export async function locate(
  parts: MeetClusterParts,
  stored: PersistedTopology | undefined,
  listed: readonly HostPort[],
): Promise<Located> {
  const { options, persistence, log } = parts;
  const member = await storedMember(parts, stored);
  const before = member.addresses.get(member.id);
  if (before === undefined) return { topology: stored, search: undefined };
  const own = await ownAddress(parts, member, listed);
  const hasMoved = addressKey(own) !== addressKey(before);
  const isApart = hasMoved && (member.isPiloted || (await startsApart(parts, member, own, listed)));
  const topology =
    stored &&
    withAddresses(stored, (id, address) => {
      const last = member.addresses.get(id)!;
      if (id === member.id) return { host: own.host, port: own.port };
      if (isApart) return asFormer(last);
      return isFormer(address) || options.peers !== undefined ? last : address;
    });
  if (isApart) {
    // The own record is deleted last, so that a start after a crash notices the move again.
    if (topology !== undefined) await keepTopology(persistence!, topology);
    await forgetAddresses(persistence!);
    if (!member.isPiloted && member.addresses.size > 1) {
      log.warn(apart(parts.runtime.advice), {
        from: formatHostPort(before),
        to: formatHostPort(own),
      });
    }
  }
  // Seeds and --join may be long out of date, so they are searched only after a move.
  const isLost = topology?.document.members.some(({ address }) => isFormer(address)) === true;
  const searches = stored !== undefined && (hasMoved || isLost || options.peers !== undefined);
  const search = searches ? { addresses: listed, hasMoved: hasMoved || isLost } : undefined;
  return { topology, search };
}

const apart = (advice: Advice | undefined): string =>
  `The ${advice?.storage ?? "data directory"} was last used at another address, and the configuration names no member at its stored address. This node looks for members only at the configured addresses, so copies of a cluster form a separate cluster. If the other members have not moved, add them to ${flagName(advice, "--peers")}, ${flagName(advice, "--dyn-seeds")} or ${flagName(advice, "--join")}.`;

async function storedMember(
  { options, persistence, runtime }: MeetClusterParts,
  stored: PersistedTopology | undefined,
): Promise<StoredMember> {
  const gossiped = await readAddresses(persistence!);
  if (stored === undefined) {
    const { self, digest } = buildTopology(options, runtime.advice);
    return { id: self.id, origin: digest, isPiloted: false, addresses: gossiped };
  }
  const { members, origin } = stored.document;
  const { id, instance } = members.find(({ index }) => index === stored.self)!;
  const addresses = new Map(members.map((one) => [one.id, gossiped.get(one.id) ?? one.address]));
  return { id, origin, isPiloted: instance !== undefined, addresses };
}

/** Returns this node's address. That is the stored one unless something shows that it has changed. */
async function ownAddress(
  { options, localHostTowards }: MeetClusterParts,
  member: StoredMember,
  listed: readonly HostPort[],
): Promise<HostPort> {
  const before = member.addresses.get(member.id)!;
  const { host, port } = options.advertise ?? options.listen;
  if (port === 0) return before;
  if (!isAnywhere(host)) return { host, port };
  if (options.join === undefined) {
    // The stored address is from the seeds of other members, and may be that of a NAT gateway.
    if (listed.length === 0 || namesMember(listed, member)) return before;
  } else if ((await localHostTowards?.([before], host)) === before.host) return { ...before, port };
  return { host: (await localHostTowards?.(listed, host)) ?? before.host, port };
}

/** Returns true if a moved node must not dial the stored addresses. Rejects like locate(). */
async function startsApart(
  parts: MeetClusterParts,
  member: StoredMember,
  own: HostPort,
  listed: readonly HostPort[],
): Promise<boolean> {
  const before = member.addresses.get(member.id)!;
  const ask = async (addresses: readonly HostPort[]) => {
    const sightings = await surveyOnce(parts, addresses);
    const same = sightings.find(
      ({ hello }) => hello && memberIn(hello, member.origin) === member.id,
    );
    return { sightings, runsAt: same?.address };
  };
  // A founder without seeds has only the stored addresses, which it uses unless it is a copy.
  if (listed.length === 0) {
    return member.addresses.size > 1 && (await ask([before])).runsAt !== undefined;
  }
  const isNamed = namesMember(listed, member);
  const others = listed.filter((address) => addressKey(address) !== addressKey(own));
  let { sightings, runsAt } = await ask(isNamed ? [before, ...others] : others);
  // The list may name an original member differently, for example through a load balancer.
  if (!isNamed && sightings.some(({ hello }) => hello && expects(hello, member.id, before))) {
    runsAt ??= (await ask([before])).runsAt;
  }
  if (runsAt === undefined) return !isNamed;
  const { storage } = parts.runtime.advice ?? {};
  throw new RingletError(
    "DUPLICATE_MEMBER",
    `the ${storage ?? "data directory"} of this node at ${formatHostPort(own)} is a copy of the member that runs at ${formatHostPort(runsAt)}; the cluster was not changed. To add a member, start this node with an empty ${storage ?? "data directory"}. To move the member, stop it before you copy its ${storage ?? "directory"}. To make a separate cluster from copies, list only the copies`,
  );
}

function namesMember(listed: readonly HostPort[], { addresses }: StoredMember): boolean {
  const keys = new Set(listed.map(addressKey));
  return [...addresses.values()].some((one) => !isFormer(one) && keys.has(addressKey(one)));
}

/** Returns true if the sender of a hello dials the member `id` at an address. */
function expects({ state }: HelloFacts, id: string, at: HostPort): boolean {
  const address = readDocument(state.document)?.members.find((one) => one.id === id)?.address;
  return address !== undefined && !isFormer(address) && addressKey(address) === addressKey(at);
}

function withAddresses(
  stored: PersistedTopology,
  choose: (id: string, address: HostPort) => HostPort,
): PersistedTopology {
  const { document } = stored;
  const members = document.members.map((one) => ({ ...one, address: choose(one.id, one.address) }));
  return { ...stored, document: { ...document, members } };
}

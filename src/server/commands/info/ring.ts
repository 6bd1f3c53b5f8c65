// INFO ring: the cluster as this node sees it.

import { formatHostPort } from "../../../base/host-port.ts";
import { LATEST_RING_FORMAT } from "../../../base/ring-format.ts";
import type { ClientsRing, RingKeyspace } from "../../ring-keyspace.ts";
import type { Line, Section } from "./section.ts";

export const ring: Section = {
  title: "Ring",
  byDefault: true,
  lines: (host) =>
    host.ring === undefined
      ? [["ring_enabled", 0]]
      : [["ring_enabled", 1], ...ringLines(host.ring.ring), ...crossTagLines(host.ring)],
};

/** Returns the fields that describe this node's place in the ring. */
export function ringLines(driver: ClientsRing): readonly Line[] {
  const { cluster, members, self, distribution, hash } = driver.topology;
  const ofC = members.filter((member) => driver.dnode(member) === "up");
  const replicas = members.filter(({ datacenter }) => datacenter === self.datacenter);
  const lacking = replicas.filter((one) => driver.incomplete?.has(one));
  return [
    ["cluster", cluster],
    ["datacenter", self.datacenter],
    ["rack", self.rack],
    ["tokens", self.tokens.length],
    ["hash", hash],
    ["distribution", distribution],
    ["replicas_per_datacenter", new Set(replicas.map(({ rack }) => rack)).size],
    ["members", members.length],
    ["members_up", members.filter((member) => driver.isUp(member)).length + ofC.length],
    ["members_of_c_engine", ofC.length],
    ["members_readable", members.filter((member) => driver.isReadable(member)).length],
    ["members_lacking_writes", lacking.length],
    ["fenced", driver.isFenced ? 1 : 0],
    ["coordinating", driver.refusal === undefined ? 1 : 0],
    ["epoch", driver.epoch],
    ...formatLines(driver),
    ...hintLines(driver),
    ...tombstoneLines(driver),
    ...capabilityLines(driver),
  ];
}

/** Returns this member's count of atomic commands whose keys span hash tags. */
function crossTagLines({ crossTag }: RingKeyspace): Line[] {
  if (crossTag === undefined) return [];
  const counters = [...crossTag.counters.values()];
  return [["cross_tag_commands", counters.reduce((sum, { sinceReset }) => sum + sinceReset, 0)]];
}

/** Returns the ring format, and a line for each member that prevents the switch to a newer one. */
function formatLines({ format }: ClientsRing): Line[] {
  if (format === undefined) return [];
  return [
    ["ring_format", format.current],
    ["ring_format_latest", LATEST_RING_FORMAT],
    ...format.blockers.map(
      ({ member, reason }): Line => [
        `ring_format_blocker_${member.index}`,
        `member=${formatHostPort(member.address)},reason=${reason}`,
      ],
    ),
  ];
}

/** Returns the number of element tombstones, and for how long freeing them has been overdue. */
function tombstoneLines({ tombstones }: ClientsRing): Line[] {
  if (tombstones === undefined) return [];
  return [
    ["key_tombstones", tombstones.keys],
    ["element_tombstones", tombstones.elements],
    ["tombstones_overdue_seconds", Math.floor(tombstones.overdueMs / 1000)],
  ];
}

/** Returns the capabilities negotiated with each connected member. */
function capabilityLines(driver: ClientsRing): Line[] {
  const { members, self } = driver.topology;
  return members.flatMap((member): Line[] => {
    if (member === self || !driver.isUp(member)) return [];
    const agreed = driver.capabilities
      .with(member)
      .map(({ name, text }) => `${escaped(name)}=${escaped(text)}`);
    const facts = [`member=${formatHostPort(member.address)}`, ...agreed];
    return [[`capabilities_with_${member.index}`, facts.join(",")]];
  });
}

/** Percent-encodes the characters that would end a name, a value or the line. */
const escaped = (text: string): string => text.replace(/[%,=\s\p{Cc}]/gu, encodeURIComponent);

/** Returns the hinted handoff totals, and a line for each member that has pending hints. */
function hintLines({ hints, topology }: ClientsRing): Line[] {
  const { kept, delivered, dropped } = hints.counts;
  const waiting = topology.members.map((member) => ({ member, ...hints.waiting(member.index) }));
  const droppedAll = Object.values(dropped).reduce((sum, count) => sum + count, 0);
  return [
    ["hints_waiting", waiting.reduce((sum, each) => sum + each.hints, 0)],
    ["hints_bytes", waiting.reduce((sum, { bytes }) => sum + bytes, 0)],
    ["hints_kept", kept],
    ["hints_delivered", delivered],
    ["hints_dropped", droppedAll],
    ...waiting.flatMap(({ member, hints, bytes, since }): Line[] => {
      if (since === undefined) return [];
      const facts = `member=${formatHostPort(member.address)},hints=${hints},bytes=${bytes}`;
      return [[`hints_for_${member.index}`, `${facts},since=${Math.floor(since / 1000)}`]];
    }),
  ];
}

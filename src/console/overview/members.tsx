// The table of the members: their state, role, lag and memory.

import { Fragment } from "preact";
import { age } from "../../base/ages.ts";
import { percent } from "../../base/quantity-texts.ts";
import { absenceOf, spansDatacenters } from "../../cli/status/member-cells.ts";
import { memberNote, roleOf, shardOf } from "../../cli/status/notes.ts";
import { isLagging } from "../../cluster/report/lag-texts.ts";
import type { MemberDescription, RingDescription } from "../../cluster/report/view.ts";
import type { Overview } from "../../doors/admin-http/console/overview.ts";
import type { NodeSummary } from "../../doors/member-summaries.ts";
import { hasRingDatabases } from "../../health/cluster-facts.ts";
import { formatBytes, formatCount } from "../format.ts";
import { Card, Table } from "../parts.tsx";
import { consoleUrlOf } from "./console-url.ts";
import { numberOf, stateOf } from "./member-state.ts";

interface Props {
  readonly ring: RingDescription;
  readonly summaries: Overview["summaries"];
  readonly now: number;
}

const HEAD = ["Member", "Peer address", "State", "Role", "Lag", "Keys", "Data size", "Process"];
const UNKNOWN = "–";

export function Members({ ring, summaries, now }: Props) {
  return (
    <Card title="Members">
      <Table head={HEAD}>
        {ring.members.map((member) => {
          const { index, address, clientAddress = address, since } = member;
          const { text, tone } = stateOf(member);
          const summary = summaries[index];
          const note = memberNote(member, now);
          const consoleUrl = consoleUrlOf(member, ring);
          return (
            <Fragment key={index}>
              <tr class="member">
                <th scope="row">
                  <span class={`number ${tone}`}>{numberOf(member)}</span> {clientAddress}
                  <small>{placeText(member, ring)}</small>
                </th>
                <td data-label="Peer address" class="addresses">
                  {address}
                  {consoleUrl && (
                    <small>
                      <a
                        href={consoleUrl}
                        rel="noreferrer"
                        aria-label={`Console of ${clientAddress}`}
                      >
                        Console
                      </a>
                    </small>
                  )}
                </td>
                <td data-label="State">
                  <span class={`state ${tone}`}>{text}</span>
                  {text === member.state && <small>for {age(now - since)}</small>}
                </td>
                <td data-label="Role">
                  {roleText(member, ring)}
                  {hasRingDatabases(ring) && <small>{percent(member.share)} of keys</small>}
                </td>
                <td data-label="Lag">{lagText(member, ring, summaries)}</td>
                <td data-label="Keys">{summary ? formatCount(summary.keys) : UNKNOWN}</td>
                <td data-label="Data size">{summary ? memoryText(summary) : UNKNOWN}</td>
                <td data-label="Process">
                  {summary ? formatBytes(summary.residentBytes) : UNKNOWN}
                </td>
              </tr>
              {note && (
                <tr class="note">
                  <td colSpan={HEAD.length}>{note}</td>
                </tr>
              )}
            </Fragment>
          );
        })}
      </Table>
    </Card>
  );
}

export function memoryText({ usedBytes, limitBytes }: NodeSummary): string {
  return `${formatBytes(usedBytes)}${limitBytes > 0 ? ` of ${formatBytes(limitBytes)}` : ""}`;
}

function placeText({ index, datacenter, rack }: MemberDescription, ring: RingDescription): string {
  const place = hasRingDatabases(ring)
    ? `${datacenter} / ${rack}`
    : spansDatacenters(ring) && datacenter;
  return [place, index === ring.self && "this node"].filter(Boolean).join(" · ");
}

function roleText(member: MemberDescription, ring: RingDescription): string {
  const { address } = member;
  const { shards } = ring;
  // A member that is down neither leads nor follows.
  const isAbsent = absenceOf(member) !== undefined;
  if (shards !== undefined) {
    const number = shardOf(address, shards);
    if (number === undefined) return shards.spare.includes(address) ? "spare" : "copying a shard";
    if (isAbsent) return `member of shard ${number}`;
    return `${shards.all[number]!.leader === address ? "leader" : "follower"} of shard ${number}`;
  }
  const inGroup = ring.strict?.members.find((each) => each.address === address);
  if (inGroup !== undefined) return isAbsent ? UNKNOWN : roleOf(inGroup, ring.strict!);
  return hasRingDatabases(ring) ? "replica" : UNKNOWN;
}

/** Returns the Raft entries that a member lacks, and the writes that this node has queued for it. */
function lagText(
  member: MemberDescription,
  ring: RingDescription,
  summaries: Props["summaries"],
): string {
  const { strict, members } = ring;
  const leaderAddress =
    ring.shards === undefined
      ? strict?.members.find(({ place }) => place === strict.leader)?.address
      : ring.shards.all.find((shard) => shard.members.includes(member.address))?.leader;
  const leader = members.find(({ address }) => address === leaderAddress);
  const seenByLeader = leader && summaries[leader.index]?.group;
  const entries = seenByLeader?.find(({ address }) => address === member.address)?.lacks;
  const lags = [
    entries && `${formatCount(entries)} ${entries === 1 ? "entry" : "entries"}`,
    member.hints && `${formatCount(member.hints)} ${member.hints === 1 ? "write" : "writes"}`,
  ].filter(Boolean);
  if (lags.length > 0) return lags.join(", ");
  const remote = ring.datacenters?.find(({ datacenter }) => datacenter === member.datacenter);
  if (remote !== undefined && isLagging(remote)) return UNKNOWN;
  const isKnown = stateOf(member).tone === "good" && (strict === undefined || entries === 0);
  return isKnown ? "none" : UNKNOWN;
}

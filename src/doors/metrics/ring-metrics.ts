// Metrics of a ring member: its own counters, and the state of every other member.

import type { MetricRegistry, Sample } from "../../base/metrics.ts";
import type { DatacenterLag } from "../../cluster/peers/lag-report.ts";
import { MEMBER_STATES, type MemberView, type RingView } from "../../cluster/report/view.ts";
import { FRAME, FRAME_FIRST_OF } from "../../link/frame.ts";
import type { CrossTagCommands } from "../../ring/growth/cross-tag-commands.ts";
import type { RingCounter } from "../../store/kernel/kernel-ring.ts";
import { addLinkMetrics } from "./link-metrics.ts";
import { addRepairMetrics } from "./repair-metrics.ts";
import { perPeer, samplesOf, seconds } from "./samples.ts";

export function addRingMetrics(metrics: MetricRegistry, ring: RingView): void {
  addState(metrics, ring);
  addMembers(metrics, ring);
  addHints(metrics, ring);
  addDatacenters(metrics, ring);
  addFormat(metrics, ring);
  addRequests(metrics, ring);
  addFrames(metrics, ring);
  addLinkMetrics(metrics, ring);
  addRepairMetrics(metrics, ring);
  metrics.add({
    name: "ringlet_ring_latency_seconds",
    type: "histogram",
    unit: "seconds",
    help: "Time that client requests waited for other members, by consistency level.",
    read: () =>
      ring.latencies().map(({ level, operation, counts }) => ({
        labels: { level: level.toLowerCase(), operation },
        counts,
      })),
  });
}

export function addCrossTagMetrics(metrics: MetricRegistry, crossTag: CrossTagCommands): void {
  metrics.add({
    name: "ringlet_ring_cross_tag_commands",
    type: "counter",
    help: "Atomic commands whose keys span hash tags. They fail if the keys have different owners.",
    read: () =>
      [...crossTag.counters].map(([command, { total }]) => ({ labels: { command }, value: total })),
  });
}

function addState(metrics: MetricRegistry, ring: RingView): void {
  metrics.add({
    name: "ringlet_ring",
    type: "info",
    help: "This member's cluster and location, and a digest of its configuration.",
    read: () => {
      const { cluster, digest, self } = ring.placement.topology;
      const { datacenter, rack } = self;
      return [{ labels: { cluster, digest, datacenter, rack }, value: 1 }];
    },
  });
  metrics.add({
    name: "ringlet_ring_coordinating",
    type: "gauge",
    help: "Is 1 if this node accepts client requests.",
    read: () => (ring.refusal === undefined ? 1 : 0),
  });
  metrics.add({
    name: "ringlet_ring_fenced",
    type: "gauge",
    help: "Is 1 if this node has lost data, and serves no reads until it has copied it.",
    read: () => (ring.isFenced ? 1 : 0),
  });
  metrics.add({
    name: "ringlet_ring_copied_records",
    type: "counter",
    help: "Records copied from other members to catch up.",
    read: () => ring.copiedRecords,
  });
  metrics.add({
    name: "ringlet_ring_served_pages",
    type: "counter",
    help: "Pages of records that other members copied to catch up.",
    read: () => ring.servedPages,
  });
}

function addFormat(metrics: MetricRegistry, { format }: RingView): void {
  if (format === undefined) return;
  metrics.add({
    name: "ringlet_ring_format",
    type: "gauge",
    help: "Version of the replication and storage format in use.",
    read: () => format.current,
  });
  metrics.add({
    name: "ringlet_ring_format_blockers",
    type: "gauge",
    help: "Members that prevent the switch to the newest ring format.",
    read: () => format.blockers.length,
  });
}

function addDatacenters(metrics: MetricRegistry, ring: RingView): void {
  const perDatacenter = (read: (lag: DatacenterLag) => number): Sample[] =>
    (ring.datacenterLags ?? []).map((lag) => ({
      labels: { remote_datacenter: lag.datacenter },
      value: read(lag),
    }));
  metrics.add({
    name: "ringlet_ring_datacenter_lag_seconds",
    type: "gauge",
    unit: "seconds",
    help: "Age of the oldest write to or from another datacenter that is not known to have arrived.",
    read: () => perDatacenter(({ lagSeconds }) => lagSeconds),
  });
  metrics.add({
    name: "ringlet_ring_datacenter_link_too_slow",
    type: "gauge",
    help: "Is 1 if the link to another datacenter is slower than the write rate.",
    read: () => perDatacenter(({ state }) => (state === "too-slow" ? 1 : 0)),
  });
}

function addHints(metrics: MetricRegistry, ring: RingView): void {
  metrics.add({
    name: "ringlet_ring_hints_waiting",
    type: "gauge",
    help: "Hints (missed writes) queued for a member.",
    read: () => perPeer(ring, ({ hints }) => hints?.hints),
  });
  metrics.add({
    name: "ringlet_ring_hints_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Bytes of the hints queued for a member.",
    read: () => perPeer(ring, ({ hints }) => hints?.bytes),
  });
  metrics.add({
    name: "ringlet_ring_hints_since_seconds",
    type: "gauge",
    unit: "seconds",
    help: "Unix time of the oldest hint queued for a member.",
    read: () => perPeer(ring, ({ hints }) => seconds(hints?.since)),
  });
  metrics.add({
    name: "ringlet_ring_hints_kept",
    type: "counter",
    help: "Hints stored for members that could not accept a write.",
    read: () => ring.hintCounts.kept,
  });
  metrics.add({
    name: "ringlet_ring_hints_delivered",
    type: "counter",
    help: "Hints that members have received and acknowledged.",
    read: () => ring.hintCounts.delivered,
  });
  metrics.add({
    name: "ringlet_ring_hints_dropped",
    type: "counter",
    help: "Discarded hints. The member copies the data instead.",
    read: () => samplesOf("reason", ring.hintCounts.dropped),
  });
}

function addMembers(metrics: MetricRegistry, ring: RingView): void {
  metrics.add({
    name: "ringlet_ring_members",
    type: "gauge",
    help: "Members, including this node, by the state of their link.",
    read: () => {
      const views = ring.members();
      return MEMBER_STATES.map((state) => ({
        labels: { state },
        value: views.filter((view) => view.state === state).length,
      }));
    },
  });
  metrics.add({
    name: "ringlet_ring_peer_up",
    type: "gauge",
    help: "Is 1 if this node is connected to the peer.",
    read: () => perPeer(ring, ({ state }) => (state === "down" ? 0 : 1)),
  });
  metrics.add({
    name: "ringlet_ring_slow_members",
    type: "gauge",
    help: "Members, including this node, that answer much later than the rest of their datacenter.",
    read: () => ring.members().filter(({ isSlow }) => isSlow).length,
  });
  metrics.add({
    name: "ringlet_ring_executor_handovers",
    type: "counter",
    help: "Times that the executor role moved away from a slow member, or back.",
    read: () => ring.handovers ?? 0,
  });
  for (const [name, unit, help, of] of [
    [
      "rtt_seconds",
      "seconds",
      "Round-trip time of a ping to a peer.",
      ({ rttMs }) => seconds(rttMs),
    ],
    [
      "clock_offset_seconds",
      "seconds",
      "How far a peer's clock is ahead of this node's.",
      ({ clockOffsetMs }) => seconds(clockOffsetMs),
    ],
    [
      "queued_bytes",
      "bytes",
      "Bytes queued for sending to a peer.",
      ({ queuedBytes }) => queuedBytes,
    ],
  ] as const satisfies readonly [string, string, string, LinkValue][]) {
    metrics.add({
      name: `ringlet_ring_peer_${name}`,
      type: "gauge",
      unit,
      help,
      read: () => perPeer(ring, ({ link }) => (link === undefined ? undefined : of(link))),
    });
  }
  metrics.add({
    name: "ringlet_ring_peer_pending",
    type: "gauge",
    help: "Requests that a peer has not answered.",
    read: () => perPeer(ring, ({ link }) => link?.pendingRequests),
  });
}

type LinkValue = (link: NonNullable<MemberView["link"]>) => number | undefined;

/** Kernel counters that each map to one metric without labels. */
const REQUEST_COUNTERS: readonly [name: string, counter: RingCounter, help: string][] = [
  ["requests", "slotsOpened", "Requests that waited for other members."],
  ["requests_failed", "slotsFailed", "Requests that did not reach their consistency level."],
  ["requests_expired", "slotsExpired", "Requests that timed out."],
  [
    "quorums_refused",
    "quorumsRefused",
    "Commands refused because too few replicas were up; nothing was written.",
  ],
  [
    "requests_refused",
    "slotsRefused",
    "Commands refused because too many were waiting for replicas.",
  ],
  [
    "replies_changed",
    "repliesChanged",
    "Replies that changed because another member had a newer version.",
  ],
  [
    "writes_restamped",
    "writesRestamped",
    "Writes sent again because a replica had a newer version.",
  ],
  [
    "requests_retried",
    "requestsRetried",
    "Commands run again because a replica had a newer version.",
  ],
  ["repairs", "repairsSent", "Read repairs: records sent to a replica that had an older version."],
  [
    "spread_records",
    "spreadRecords",
    "Records from another datacenter that were forwarded to the other racks.",
  ],
  ["requests_lost", "lostRequests", "Requests to a peer that failed because its link was lost."],
  [
    "link_overflows",
    "linkOverflows",
    "Overflows of a peer's send queue. The peer then gets only what quorums need.",
  ],
  [
    "unsent_records",
    "unsentRecords",
    "Records not sent to a member that was down or had a full send queue. It catches up later.",
  ],
  [
    "refused_late",
    "refusedBehind",
    "Peer requests refused because the answer would have been too late.",
  ],
];

function addRequests(metrics: MetricRegistry, ring: RingView): void {
  for (const [name, counter, help] of REQUEST_COUNTERS) {
    const read = () => ring.counter(counter);
    metrics.add({ name: `ringlet_ring_${name}`, type: "counter", help, read });
  }
  metrics.add({
    name: "ringlet_ring_commands",
    type: "counter",
    help: "Fast-path commands routed in WebAssembly (kernel), or left to JavaScript (host).",
    read: () => [
      { labels: { by: "kernel" }, value: ring.counter("commandsCoordinated") },
      { labels: { by: "host" }, value: ring.counter("commandsLeft") },
    ],
  });
  metrics.add({
    name: "ringlet_ring_pending_requests",
    type: "gauge",
    help: "Requests that wait for other members.",
    read: () => ring.counter("pendingSlots"),
  });
  metrics.add({
    name: "ringlet_ring_reply_bytes",
    type: "gauge",
    unit: "bytes",
    help: "Bytes of replies that wait for other members.",
    read: () => ring.counter("replyBytes"),
  });
  metrics.add({
    name: "ringlet_ring_peer_records",
    type: "counter",
    help: "Records from peers: applied, already stored (equal), or outdated (stale).",
    read: () => [
      { labels: { outcome: "applied" }, value: ring.counter("appliedRecords") },
      { labels: { outcome: "equal" }, value: ring.counter("equalRecords") },
      { labels: { outcome: "stale" }, value: ring.counter("staleRecords") },
    ],
  });
  metrics.add({
    name: "ringlet_ring_refused_records",
    type: "counter",
    help: "Refused peer requests. The reason ahead indicates clock drift.",
    read: () => [
      { labels: { reason: "ahead" }, value: ring.counter("refusedAhead") },
      { labels: { reason: "memory" }, value: ring.counter("refusedMemory") },
      { labels: { reason: "not_a_replica" }, value: ring.counter("refusedForeign") },
      { labels: { reason: "fenced" }, value: ring.counter("refusedFenced") },
    ],
  });
}

/** The frame types that the kernel handles, with their names. */
const KERNEL_FRAMES = Object.entries(FRAME).filter(([, type]) => type < FRAME_FIRST_OF.host);

function addFrames(metrics: MetricRegistry, ring: RingView): void {
  const frames = (direction: string, counter: RingCounter): Sample[] =>
    KERNEL_FRAMES.map(([frame, type]) => ({
      labels: { direction, frame },
      value: ring.counter(counter, type - FRAME_FIRST_OF.kernel),
    }));
  metrics.add({
    name: "ringlet_ring_frames",
    type: "counter",
    help: "Replication messages received (in) and sent (out), by type.",
    read: () => [...frames("in", "framesIn"), ...frames("out", "framesOut")],
  });
  metrics.add({
    name: "ringlet_ring_acknowledgements",
    type: "counter",
    help: "Acknowledgements of requests from peers (in) and to peers (out).",
    read: () => [
      { labels: { direction: "in" }, value: ring.counter("acksReceived") },
      { labels: { direction: "out" }, value: ring.counter("acksSent") },
    ],
  });
  metrics.add({
    name: "ringlet_ring_host_frames",
    type: "counter",
    help: "Peer messages handled in JavaScript, outside the fast path.",
    read: () => ring.counter("hostFrames"),
  });
}

// Metrics of a member's links to its peers, including Dynomite nodes.

import type { MetricRegistry, Sample } from "../../base/metrics.ts";
import type { RingView } from "../../cluster/report/view.ts";
import type { DnodeCounters } from "../../link/dnode/counters.ts";
import { samplesOf } from "./samples.ts";

export function addLinkMetrics(metrics: MetricRegistry, ring: RingView): void {
  const add = (name: string, help: string, read: () => number | readonly Sample[]) =>
    metrics.add({ name: `ringlet_link_${name}`, type: "counter", help, read });
  add("dials", "Attempts to connect to peers.", () => ring.linkCounters.dials);
  add(
    "dial_failures",
    "Failed attempts to connect to peers.",
    () => ring.linkCounters.dialFailures,
  );
  add("accepts", "Connections accepted from peers.", () => ring.linkCounters.accepts);
  add(
    "accepts_refused",
    "Peer connections refused because too many handshakes were pending.",
    () => ring.linkCounters.acceptsRefused,
  );
  add(
    "sessions_opened",
    "Peer connections that completed the handshake.",
    () => ring.linkCounters.sessionsOpened,
  );
  add("sessions_closed", "Established peer connections that closed.", () =>
    samplesOf("reason", ring.linkCounters.sessionsClosed),
  );
  add("refusals", "Peers that this node refused, by reason.", () =>
    samplesOf("reason", ring.linkCounters.refusals),
  );
  add("refusals_by_peers", "Peers that refused this node, by reason.", () =>
    samplesOf("reason", ring.linkCounters.refusalsByPeers),
  );
  add("handshake_failures", "Connections that closed during the handshake, by reason.", () =>
    samplesOf("reason", ring.linkCounters.handshakeFailures),
  );
  add(
    "frames_rejected",
    "Invalid frames. Each one closed its link.",
    () => ring.linkCounters.framesRejected + ring.counter("brokenFrames"),
  );
  add(
    "decrypt_failures",
    "Frames that could not be decrypted. Each one closed its link.",
    () => ring.linkCounters.decryptFailures,
  );
  addDnode(metrics, ring);
  metrics.add({
    name: "ringlet_link_bytes",
    type: "counter",
    unit: "bytes",
    help: "Bytes of frames received from peers (in) and sent to them (out), before encryption.",
    read: () => [
      { labels: { direction: "in" }, value: ring.linkCounters.bytesIn },
      { labels: { direction: "out" }, value: ring.linkCounters.bytesOut },
    ],
  });
}

/** Registers the metrics of dnode connections (framing version 1), which Dynomite nodes use. */
function addDnode(metrics: MetricRegistry, ring: RingView): void {
  const add = (name: string, help: string, read: (of: DnodeCounters) => number | Sample[]) =>
    metrics.add({
      name: `ringlet_version1_${name}`,
      type: "counter",
      help,
      read: () => read(ring.linkCounters.dnode),
    });
  metrics.add({
    name: "ringlet_version1_connections",
    type: "gauge",
    help: "Open connections of Dynomite nodes, and peer connections that were silent for 2 s.",
    read: () => ring.linkCounters.dnode.open,
  });
  add("requests", "Requests received from Dynomite nodes.", ({ requestsIn }) => requestsIn);
  add("answers", "Answers sent to Dynomite nodes.", ({ answersOut }) => answersOut);
  add("requests_out", "Requests sent to Dynomite nodes.", ({ requestsOut }) => requestsOut);
  add("answers_in", "Answers received from Dynomite nodes.", ({ answersIn }) => answersIn);
  add(
    "unanswered",
    "Requests that a Dynomite node did not answer, though it answered later ones.",
    ({ unanswered }) => unanswered,
  );
  add("gossip", "Gossip frames received from Dynomite nodes.", ({ gossipIn }) => gossipIn);
  add(
    "gossip_refused",
    "Invalid gossip frames, which were ignored.",
    ({ gossipRefused }) => gossipRefused,
  );
  add("gossip_out", "Gossip frames sent to Dynomite nodes.", ({ gossipOut }) => gossipOut);
  add(
    "skipped_bytes",
    "Skipped bytes that belonged to no frame.",
    ({ skippedBytes }) => skippedBytes,
  );
  add(
    "ignored_frames",
    "Dynomite frames of a type that this node ignores.",
    ({ ignoredFrames }) => ignoredFrames,
  );
  add("closed", "Connections closed because of what a Dynomite node sent.", ({ closed }) =>
    samplesOf("reason", closed),
  );
}

// Metrics of a member's links to its peers, including Dynomite nodes.

import type { MetricRegistry, Sample } from "../../base/metrics.ts";
import type { DnodeCounters } from "../../link/dnode/counters.ts";
import type { RingView } from "../../ring/report/view.ts";
import { samplesOf } from "./samples.ts";

export function addLinkMetrics(metrics: MetricRegistry, ring: RingView): void {
  const add = (name: string, help: string, read: () => number | readonly Sample[]) =>
    metrics.add({ name: `ringlet_link_${name}`, type: "counter", help, read });
  add("dials", "Connections that this node tried to open to peers.", () => ring.linkCounters.dials);
  add(
    "dial_failures",
    "Connections to peers that could not be opened.",
    () => ring.linkCounters.dialFailures,
  );
  add(
    "accepts",
    "Connections that this node accepted from peers.",
    () => ring.linkCounters.accepts,
  );
  add(
    "accepts_refused",
    "Connections from peers that this node closed because too many were waiting.",
    () => ring.linkCounters.acceptsRefused,
  );
  add("sessions_opened", "Peer sessions opened.", () => ring.linkCounters.sessionsOpened);
  add("sessions_closed", "Peer sessions closed, by reason.", () =>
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
    help: "Open connections of Dynomite peers; those that were silent for 2 s count, too.",
    read: () => ring.linkCounters.dnode.open,
  });
  add("requests", "Requests received from version 1 peers.", ({ requestsIn }) => requestsIn);
  add("answers", "Answers sent to version 1 peers.", ({ answersOut }) => answersOut);
  add("requests_out", "Requests sent to Dynomite nodes.", ({ requestsOut }) => requestsOut);
  add("answers_in", "Answers received from Dynomite nodes.", ({ answersIn }) => answersIn);
  add(
    "unanswered",
    "Requests that a Dynomite node did not answer, though it answered later ones.",
    ({ unanswered }) => unanswered,
  );
  add("gossip", "Gossip frames received from version 1 peers.", ({ gossipIn }) => gossipIn);
  add(
    "gossip_refused",
    "Gossip frames that this node ignored because they were invalid.",
    ({ gossipRefused }) => gossipRefused,
  );
  add("gossip_out", "Gossip frames sent to Dynomite nodes.", ({ gossipOut }) => gossipOut);
  add(
    "skipped_bytes",
    "Bytes from version 1 peers that belonged to no frame, and were skipped.",
    ({ skippedBytes }) => skippedBytes,
  );
  add(
    "ignored_frames",
    "Frames from version 1 peers whose type this node ignores.",
    ({ ignoredFrames }) => ignoredFrames,
  );
  add(
    "closed",
    "Connections that this node closed because of what a version 1 peer sent, by reason.",
    ({ closed }) => samplesOf("reason", closed),
  );
}

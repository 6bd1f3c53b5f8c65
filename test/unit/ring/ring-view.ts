/** A fake of the ring as operators see it. Tests can set every part. */

import { buildPlacement } from "../../../src/cluster/placement/placement.ts";
import { buildTopology } from "../../../src/cluster/placement/topology.ts";
import type { HintCounts } from "../../../src/cluster/report/hints-view.ts";
import type { MemberView, RepairView, RingView } from "../../../src/cluster/report/view.ts";
import type { Finding } from "../../../src/gossip/failure-detector.ts";
import { newLinkCounters } from "../../../src/link/counters.ts";
import type { RingCounter } from "../../../src/store/kernel/kernel-ring.ts";
import { Histogram } from "../../reference/histogram.ts";
import { codec } from "../codec/codec-under-test.ts";

export const SINCE = 1_700_000_000_000;

/** Three members: this node, one that is up, one that is down. */
export class RingViewUnderTest implements RingView {
  readonly placement = buildPlacement(
    buildTopology({
      name: "c",
      datacenter: "dc1",
      rack: "r1",
      tokens: "1383429731",
      hashTag: "{}",
      listen: { host: "127.0.0.1", port: 8101 },
      seeds: ["127.0.0.2:9101:r2:dc1:1383429731", "127.0.0.3:9101:r1:dc2:7,8"],
    }),
    codec.hashKey,
  );
  refusal: string | undefined;
  writeRefusal: string | undefined = undefined;
  isFenced = false;
  isJoining = false;
  /** The failure detector's result for the member that is down. */
  silence: Partial<Finding> = { health: "dead", phi: 12 };
  readonly memberCounts = {
    messagesIn: 0,
    messagesOut: 0,
    bytesIn: 0,
    bytesOut: 0,
    foundSuspect: 0,
    foundDead: 0,
    unreadable: 0,
    refused: {
      backwards: 0,
      cluster: 0,
      future: 0,
      oversized: 0,
      malformed: 0,
      full: 0,
      gone: 0,
    },
  };
  copiedRecords = 0;
  servedPages = 0;
  handovers = 0;
  hintCounts: HintCounts = {
    kept: 0,
    delivered: 0,
    dropped: { full: 0, expired: 0, forgotten: 0, disk: 0, left: 0 },
  };
  readonly linkCounters = newLinkCounters();
  /** The counters, by name and by index within that name. */
  readonly counters = new Map<string, number>();
  readonly quorumReads = new Histogram();

  members(): MemberView[] {
    const [self, up, down] = this.placement.topology.members as [never, never, never];
    const rest = { since: SINCE, reason: undefined, epoch: "e1", life: "active" } as const;
    const finding = { health: "alive", since: SINCE, reason: "", phi: 0.4 } as const;
    return [
      {
        ...rest,
        member: self,
        state: this.isFenced ? "fenced" : "up",
        finding: undefined,
        hints: undefined,
        link: undefined,
      },
      {
        ...rest,
        finding,
        member: up,
        state: "up",
        hints: { hints: 0, bytes: 0, since: undefined, isFull: false },
        link: {
          rttMs: 0.5,
          clockOffsetMs: -20,
          pendingRequests: 3,
          queuedBytes: 400,
          isEncrypted: true,
          capabilities: [{ name: "colour", value: "blue", text: "blue" }],
        },
      },
      {
        ...rest,
        member: down,
        state: "down",
        reason: "lost",
        epoch: undefined,
        finding: { ...finding, ...this.silence },
        link: undefined,
        hints: { hints: 12, bytes: 3400, since: SINCE, isFull: true },
      },
    ];
  }

  repairs(): RepairView | string {
    const { members } = this.placement.topology;
    return {
      rounds: 5,
      failedRounds: 1,
      visitedEntries: 70,
      bytes: 3000,
      repairedHere: 2,
      repairedThere: 3,
      collectedTombstones: 4,
      ranges: [
        { members, share: 0.75, equalAt: SINCE },
        { members: members.slice(0, 2), share: 0.25, equalAt: undefined },
      ],
    };
  }

  counter(name: RingCounter, plus = 0): number {
    return this.counters.get(`${name}+${plus}`) ?? 0;
  }

  latencies() {
    return [
      { level: "DC_QUORUM", operation: "read", counts: this.quorumReads },
      { level: "DC_ONE", operation: "write", counts: new Histogram() },
    ] as const satisfies ReturnType<RingView["latencies"]>;
  }
}

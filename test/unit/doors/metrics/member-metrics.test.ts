// Tests that each membership counter is exported under one name and with the right metric type.
import { describe, expect, it } from "vitest";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { openMetrics } from "../../../../src/doors/admin-http/open-metrics.ts";
import { addMemberMetrics } from "../../../../src/doors/metrics/member-metrics.ts";
import { RECORD_REFUSALS } from "../../../../src/gossip/member-table.ts";
import { parseOpenMetrics } from "../../../reference/open-metrics.ts";
import { RingViewUnderTest } from "../../ring/ring-view.ts";

function scrape(ring: RingViewUnderTest): Record<string, number> {
  const metrics = new MetricRegistry();
  addMemberMetrics(metrics, ring);
  const samples = [...parseOpenMetrics(openMetrics(metrics)).values()].flatMap(
    (family) => family.samples,
  );
  return Object.fromEntries(
    samples.map(({ name, labels, value }) => [[name, ...Object.values(labels)].join(" "), value]),
  );
}

/** Which samples change by `change`, and to what. */
function changed(change: (ring: RingViewUnderTest) => void): Record<string, number> {
  const ring = new RingViewUnderTest();
  const before = scrape(ring);
  change(ring);
  const entries = Object.entries(scrape(ring)).filter(([key, value]) => before[key] !== value);
  return Object.fromEntries(entries);
}

describe("member metrics", () => {
  it("report the number of members in each health state, and each member's phi", () => {
    expect(scrape(new RingViewUnderTest())).toMatchObject({
      "ringlet_members alive": 1,
      "ringlet_members suspect": 0,
      "ringlet_members dead": 1,
      "ringlet_members left": 0,
      "ringlet_members_phi 127.0.0.2:9101 dc1 r2": 0.4,
      "ringlet_members_phi 127.0.0.3:9101 dc2 r1": 12,
    });
    const suspect = changed((ring) => {
      ring.silence = { health: "suspect", phi: 12 };
    });
    expect(suspect).toEqual({ "ringlet_members dead": 0, "ringlet_members suspect": 1 });
  });

  it.each([
    ["messagesIn", "ringlet_members_messages_total in"],
    ["messagesOut", "ringlet_members_messages_total out"],
    ["bytesIn", "ringlet_members_message_bytes_total in"],
    ["bytesOut", "ringlet_members_message_bytes_total out"],
    ["foundSuspect", "ringlet_members_found_total suspect"],
    ["foundDead", "ringlet_members_found_total dead"],
    ["unreadable", "ringlet_members_refused_total unreadable"],
  ] as const)("%s changes one metric", (name, sample) => {
    const samples = changed(({ memberCounts }) => {
      memberCounts[name] = 7;
    });
    expect(samples).toEqual({ [sample]: 7 });
  });

  it.each(RECORD_REFUSALS)("a record that is refused as %s changes one metric", (reason) => {
    const samples = changed(({ memberCounts }) => {
      memberCounts.refused[reason] = 3;
    });
    expect(samples).toEqual({ [`ringlet_members_refused_total ${reason}`]: 3 });
  });
});

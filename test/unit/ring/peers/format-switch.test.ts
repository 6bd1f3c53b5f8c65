/** Tests the choice of the ring format among members of different releases. */

import { expect, it } from "vitest";
import { LATEST_RING_FORMAT } from "../../../../src/base/ring-format.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { FormatSwitch, type FormatSwitchParts } from "../../../../src/ring/peers/format-switch.ts";
import type { Peer } from "../../../../src/ring/peers/peers.ts";

it("switches to the newest format that every member supports, one upgrade at a time", () => {
  const members = [0, 1].map((index) => ({ index, address: { host: "member", port: index } }));
  const used: number[] = [];
  const format = new FormatSwitch({
    topology: { members, self: members[0] },
    peers: { all: [], of: () => undefined },
    runtime: { monotonic: () => 0 },
    settings: new Settings(),
    log: { info() {} },
    isEmbedded: true,
    hasStoredData: () => false,
    isTopologyStale: () => false,
    use: (next: number) => used.push(next),
    announce() {},
  } as unknown as FormatSwitchParts);
  const connect = (supported: number) => {
    const session = { agreed: { get: () => supported } };
    format.heard({ member: members[1], session, state: { format: 1 } } as unknown as Peer);
  };
  format.start();
  connect(1);
  expect(used).toEqual([]);
  connect(2);
  expect(format.require()).toBe("Upgrade the members that run an older release: member:1");
  expect(used).toEqual([2]);
  connect(3);
  expect(used).toEqual([2, 3]);
  connect(4);
  expect(format.require()).toContain("older release");
  connect(LATEST_RING_FORMAT);
  expect([format.require(), used]).toEqual([undefined, [2, 3, 4, LATEST_RING_FORMAT]]);
});

/** Tests when a member leaves the initial ring format. */

import { expect, it } from "vitest";
import { LATEST_RING_FORMAT } from "../../../../src/base/ring-format.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import {
  FormatSwitch,
  type FormatSwitchParts,
} from "../../../../src/cluster/peers/format-switch.ts";
import type { Peer } from "../../../../src/cluster/peers/peers.ts";

const FORMATS_BETWEEN = [2, 3, 4, 5, 6, 7];

function start({ size = 2, storedFormat = 1, formatUpgrade = "auto", hasDisk = true }) {
  const members = Array.from({ length: size }, (_, index) => ({
    index,
    address: { host: "member", port: index },
  }));
  const settings = new Settings();
  settings.set("formatUpgrade", formatUpgrade as "auto" | "postpone");
  const stored: number[] = [];
  const store = { isSwitched: false };
  const storeFormat = (next: number) => stored.push(next);
  const format = new FormatSwitch({
    topology: { members, self: members[0] },
    peers: { all: [], of: () => undefined },
    runtime: { monotonic: () => 0 },
    settings,
    log: { info() {}, warn() {} },
    stored: hasDisk ? { format: storedFormat, storeFormat } : undefined,
    isEmbedded: true,
    hasStoredData: () => false,
    isTopologyStale: () => false,
    use: () => (store.isSwitched = true),
    announce() {},
  } as unknown as FormatSwitchParts);
  format.start();
  const hear = (reported: number) =>
    format.heard({ member: members[1], session: {}, state: { format: reported } } as Peer);
  const state = () => ({ current: format.current, isSwitched: store.isSwitched, stored });
  return { format, hear, state };
}

const INITIAL = { current: 1, isSwitched: false, stored: [] };
const SWITCHED = { current: LATEST_RING_FORMAT, isSwitched: true, stored: [LATEST_RING_FORMAT] };

it("a new ring switches when every member has connected as a Ringlet node", () => {
  const { format, hear, state } = start({});
  expect(state()).toEqual(INITIAL);
  expect(format.consider()).toContain("has not seen since it started: member:1");
  hear(1);
  expect(state()).toEqual(SWITCHED);
});

it("a new ring of one member starts in the latest format, also without a disk", () => {
  expect(start({ size: 1, hasDisk: false }).state()).toEqual({ ...SWITCHED, stored: [] });
});

it("a member that postpones stays in format 1", () => {
  const { hear, state } = start({ formatUpgrade: "postpone" });
  hear(1);
  expect(state()).toEqual(INITIAL);
});

it.each(FORMATS_BETWEEN)("a stored format %i becomes the latest at the start", (storedFormat) => {
  const { format, state } = start({ storedFormat, formatUpgrade: "postpone" });
  expect(state()).toEqual(SWITCHED);
  expect(format.hasUpgraded).toBe(true);
});

it("a stored latest format is not stored again", () => {
  const { format, state } = start({ storedFormat: LATEST_RING_FORMAT });
  expect(state()).toEqual({ ...SWITCHED, stored: [] });
  expect(format.hasUpgraded).toBe(false);
});

it.each(FORMATS_BETWEEN)("a peer in format %i makes a member switch to the latest", (reported) => {
  const { hear, state } = start({ formatUpgrade: "postpone" });
  hear(reported);
  expect(state()).toEqual(SWITCHED);
});

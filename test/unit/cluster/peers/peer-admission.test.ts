// Tests which peers a member accepts.
import { expect, it } from "vitest";
import { admitPeer } from "../../../../src/cluster/peers/peer-admission.ts";
import type { HashName } from "../../../../src/codec/hash.ts";
import { seenBy } from "../../ring/random-topology.ts";

const SEEDS = ["10.0.0.1:8101:r1:dc:0", "10.0.0.2:8101:r2:dc:0"];
/** The digest of SEEDS with `hash: hsieh_signed`, which data directories store. */
const SIGNED_DIGEST = "09d47549cc6a1357";

const topologyWith = (hash: HashName, self = 0) => seenBy(SEEDS, self, { hash });

function admit(hash: HashName, digest: string) {
  const { cluster, self } = topologyWith(hash, 1);
  const { datacenter, rack, tokenTexts: tokens } = self;
  const state = { topology: digest };
  const facts = { cluster, datacenter, rack, tokens, epoch: "1", now: 0, state };
  return admitPeer(topologyWith(hash), facts, { now: 0, maxAheadMs: 1000, keptBy: "node" });
}

it("a member with hsieh_signed accepts a peer with the stored digest of that hash", () => {
  expect(topologyWith("hsieh_signed").digest).toBe(SIGNED_DIGEST);
  expect(admit("hsieh_signed", SIGNED_DIGEST)).toEqual({ link: 1 });
});

it("a member with hsieh refuses one with hsieh_signed", () => {
  expect(admit("hsieh", SIGNED_DIGEST)).toEqual({ refusal: expect.stringContaining("differs") });
  expect(admit("hsieh", topologyWith("hsieh", 1).digest)).toEqual({ link: 1 });
});

it("a member with hsieh_signed refuses one with hsieh", () => {
  expect(admit("hsieh_signed", topologyWith("hsieh", 1).digest)).toEqual({
    refusal: expect.stringContaining("differs"),
  });
});

it("the topology digest with murmur is the same as in earlier releases", () => {
  expect(topologyWith("murmur").digest).toBe("357863699a8ac7be");
});

it("a member with different strict databases is refused by both sides", () => {
  const { cluster, digest, self } = topologyWith("murmur", 1);
  const { datacenter, rack, tokenTexts: tokens } = self;
  const admitWith = (there: string | undefined, strict: string) => {
    const state = { topology: digest, ...(there === undefined ? {} : { strict: there }) };
    const facts = { cluster, datacenter, rack, tokens, epoch: "1", now: 0, state };
    const own = { now: 0, maxAheadMs: 1000, keptBy: "node", strict } as const;
    return admitPeer(topologyWith("murmur"), facts, own);
  };
  expect(admitWith("0,1", "0,1")).toEqual({ link: 1 });
  expect(admitWith(undefined, "")).toEqual({ link: 1 });
  const refusal = (there: string, here: string) =>
    expect.stringContaining(`--strict ${there}, and this node with --strict ${here}`);
  expect(admitWith(undefined, "0")).toEqual({ refusal: refusal("off", "0") });
  expect(admitWith("0", "")).toEqual({ refusal: refusal("0", "off") });
});

it("a Durable Object and a cluster that has stored strict databases refuse each other", () => {
  const { cluster, self, digest } = topologyWith("murmur", 1);
  const { datacenter, rack, tokenTexts: tokens } = self;
  const admitWith = (there: object, here: object) => {
    const state = { topology: digest, ...there };
    const facts = { cluster, datacenter, rack, tokens, epoch: "1", now: 0, state };
    const own = { now: 0, maxAheadMs: 1000, keptBy: "node", ...here } as const;
    return admitPeer(topologyWith("murmur"), facts, own);
  };
  const stored = { strict: "1", isStrictStored: true, mayBeStrict: true };
  const refused = { refusal: expect.stringContaining("a Durable Object cannot be a member") };
  expect([admitWith({}, stored), admitWith(stored, {})]).toEqual([refused, refused]);
  expect(admitWith({ mayBeStrict: true }, stored)).toEqual({ link: 1 });
});

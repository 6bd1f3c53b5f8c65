// Tests a ring in which all links are slow, so that no member can take over from another.
import { expect, it, onTestFinished, vi } from "vitest";
import { Admission } from "../../../../src/link/admission.ts";
import { slowNetwork } from "../../../../src/sim/faults/degrade.ts";
import { places } from "../../../../src/sim/places.ts";
import { breadth } from "../../../breadth.ts";
import { RuleRing } from "./ring-under-rule.ts";

it.each(breadth([700], [400, 700]))(
  "quorum writes succeed with %i ms each way on every link",
  async (ms) => {
    const ring = await RuleRing.whole();
    expect(await ring.ask(0, "SET", "n", "0")).toBe("OK");
    // Each link is delayed at both of its ends.
    for (const node of ring.cluster.nodes) slowNetwork(ring.cluster, node, ms / 2);
    await ring.world.advance(20_000);
    const replies = [];
    for (const index of [0, 1, 2, 0, 1, 2]) replies.push(await ring.ask(index, "INCR", "n"));
    expect(replies).toEqual([1, 2, 3, 4, 5, 6]);
  },
);

it("a late hello is reported as a slow handshake, not as a wrong clock", async () => {
  const settings = { handshakeTimeoutMs: 20_000 };
  const ring = RuleRing.begin({ places: places({ dc1: 2 }), settings });
  const logs = () => ring.log(0) + ring.log(1);
  // The congestion begins when the dialler has the acceptor's hello, and is about to send its own.
  const { admit } = Admission.prototype;
  let heal = () => {};
  const spy = vi.spyOn(Admission.prototype, "admit");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementationOnce(function (this: Admission, ...args) {
    heal = slowNetwork(ring.cluster, ring.node(0), 11_000);
    return admit.apply(this, args);
  });
  await ring.until(() => logs().includes("NOT_ADMITTED"));
  expect(logs()).toMatch(/the handshake took \d+ ms/);
  heal();
  await ring.isWhole();
  expect(logs()).not.toContain("its clock is");
});

// Tests the rules of the verdict with probes and reports that the test controls.
import { expect, it } from "vitest";
import type { CommandPath, ProbeResult } from "../../../../src/doors/stepping-aside/probes.ts";
import { type Report, Verdict } from "../../../../src/doors/stepping-aside/verdict.ts";

const TICK_MS = 100;

class Member {
  now = 0;
  /** The result of the probes of each path. */
  results: Record<string, ProbeResult> = { a: "completed", b: "completed" };
  /** The report that arrives on each tick, and its age in ms. */
  report: (Omit<Report, "at"> & { ageMs?: number }) | undefined = {
    served: ["a", "b"],
    unserved: [],
  };
  isWitnessAlive = true;
  readonly verdict = new Verdict({
    now: () => ({ real: this.now, running: this.now }),
    isAlive: () => this.isWitnessAlive,
  });
  readonly #paths = ["a", "b"].map(
    (name): CommandPath => ({ name, databases: "ring", probe: async () => this.results[name]! }),
  );

  /** Returns true if the member has stepped aside after `ms`. */
  async run(ms: number): Promise<boolean> {
    for (const end = this.now + ms; this.now < end; this.now += TICK_MS) {
      const { report } = this;
      if (report) this.verdict.heard("other", { ...report, at: this.now - (report.ageMs ?? 0) });
      this.verdict.tick(this.#paths);
      await new Promise(setImmediate);
    }
    return this.verdict.aside !== undefined;
  }
}

function failing(report?: Member["report"]): Member {
  const member = new Member();
  member.results.a = "failed";
  member.report = report ?? member.report;
  return member;
}

it("steps aside only after seconds, and then confirms nothing", async () => {
  const member = failing();
  expect([await member.run(2500), await member.run(500)]).toEqual([false, true]);
  expect(member.verdict.report(true)?.served).toEqual([]);
});

it.each<[string, Member["report"]]>([
  ["fails on the same path", { served: ["b"], unserved: ["a"] }],
  ["fails on a path that works here", { served: ["a"], unserved: ["b"] }],
  ["has served only before the failure", { served: ["a", "b"], unserved: [], ageMs: 6000 }],
])("stays if the other member %s", async (_, report) => {
  expect(await failing(report).run(5000)).toBe(false);
});

it("stays while its commands are declined, as with BUSY", async () => {
  const member = new Member();
  member.results.a = "declined";
  expect(await member.run(5000)).toBe(false);
  expect(member.verdict.report(true)?.served).toEqual(["b"]);
});

it("has time to recover from a fault that the other member had too", async () => {
  const member = failing({ served: [], unserved: ["a", "b"] });
  await member.run(5000);
  member.report = { served: ["a", "b"], unserved: [] };
  expect([await member.run(1300), await member.run(500)]).toEqual([false, true]);
});

it("has time to recover when a link delivers the reports that it had held", async () => {
  const member = failing();
  member.report = undefined;
  await member.run(5000);
  member.report = { served: ["a", "b"], unserved: [], ageMs: 3000 };
  expect([await member.run(600), await member.run(400)]).toEqual([false, true]);
});

it("forgets the report of a member that has fallen silent", async () => {
  const member = failing();
  await member.run(200);
  member.report = undefined;
  member.isWitnessAlive = false;
  expect(await member.run(5000)).toBe(false);
});

it("returns only on progress, and needs more of it after each relapse", async () => {
  const member = new Member();
  const periods = [];
  for (let round = 0; round < 6; round++) {
    member.results = { a: "failed", b: "failed" };
    expect(await member.run(4000)).toBe(true);
    member.results = { a: "declined", b: "completed" };
    expect(await member.run(4000)).toBe(true);
    member.results.a = "completed";
    const start = member.now;
    while (await member.run(TICK_MS));
    periods.push(Math.floor((member.now - start) / 1000));
  }
  expect(periods).toEqual([2, 4, 8, 16, 32, 32]);
});

it("returns if its only failing path has since failed at a ready member too", async () => {
  const member = failing();
  expect(await member.run(4000)).toBe(true);
  member.report = { served: ["b"], unserved: ["a"] };
  expect(await member.run(500)).toBe(false);
});

it("counts a path that stores nothing as failed only while another member serves it", async () => {
  const member = new Member();
  member.results.a = "read-only";
  expect(await member.run(5000)).toBe(true);
  member.report = { served: [], unserved: ["a", "b"] };
  expect(await member.run(4000)).toBe(false);
  expect(member.verdict.report(true)).toMatchObject({ served: ["b"], unserved: ["a"] });
});

it("believes that a path fails everywhere only after a report from the time of its own stall", async () => {
  const member = failing({ served: [], unserved: ["a", "b"], ageMs: 7000 });
  const failsEverywhere = () => member.verdict.failsEverywhere(member.verdict.stalledFor(5000)[0]!);
  await member.run(6000);
  expect(failsEverywhere()).toBe(false);
  await member.run(1500);
  expect(failsEverywhere()).toBe(true);
});

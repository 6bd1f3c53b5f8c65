// Tests in virtual time that a member that has just started is ready only if a command completes.
import { expect, it } from "vitest";
import { FirstCommand } from "../../../../src/doors/stepping-aside/first-command.ts";
import { watchVerdict } from "../../../../src/doors/stepping-aside/member-verdict.ts";
import type { Mode } from "../watch/watched-cluster.ts";
import { FAULTS } from "./faults.ts";
import { Scene } from "./scene.ts";

/** Returns a cluster whose last member has a new verdict, as after a restart. */
async function afterStart(mode: Mode) {
  const scene = await Scene.start(mode, {}, { older: [2] });
  const member = scene.nodes[2];
  watchVerdict(member.served!);
  return { scene, member };
}

it.each(["strict", "ring"] as const)(
  "%s: a member that starts behind slow links is not ready until they recover",
  async (mode) => {
    const { scene, member } = await afterStart(mode);
    const undo = FAULTS["delayed links"](scene, member);
    expect(await scene.readyz(member)).not.toBe("ready");
    expect(await scene.run(7000, member)).toMatch(/^u+a+$/);
    undo();
    await scene.run(6000, member);
    expect(await scene.readyz(member)).toBe("ready");
  },
);

it("a sound member is ready at the first request", async () => {
  const { scene, member } = await afterStart("strict");
  expect(await scene.readyz(member)).toBe("ready");
});

it("a member that is held up by a long command needs no first command", async () => {
  const firstCommand = new FirstCommand({
    runtime: { monotonic: () => 0, after: () => ({ cancel() {} }) },
    limitMs: 6000,
    paths: () => [{ name: "strict", databases: "strict", probe: async () => "failed" }],
    isReady: () => true,
    isHeldUp: () => true,
  });
  await firstCommand.test();
  expect(firstCommand.unproven).toEqual([]);
});

it("a member that starts while all links are slow becomes ready after a few seconds", async () => {
  const { scene, member } = await afterStart("ring");
  scene.onLinks(scene.nodes, scene.nodes, { delayMs: 700 });
  expect(await scene.readyz(member)).toMatch(/^starting: no command has completed/);
  expect(await scene.run(7000, member)).toMatch(/^u+r+$/);
});

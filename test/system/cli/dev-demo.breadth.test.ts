// Tests the repair demonstration of `ringlet dev`. It takes a minute, mostly in the demonstration's
// own pauses.
import { expect, it, onTestFinished } from "vitest";
import { claimBlocks, withDevPorts } from "../helpers/free-ports.ts";
import { startRinglet } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

it("ringlet dev --demo repair shows a killed node catching up, with its disk and with an empty one", async () => {
  const { first, release } = await claimBlocks(1);
  onTestFinished(release);
  const demo = await withDevPorts(async () => {
    const started = startRinglet(["dev", "--demo", "repair", "--port", `${first}`]);
    onTestFinished(() => void started.process.kill());
    await until(() => started.stdout.includes("new keys per second") || started.stderr !== "");
    return started;
  });
  const { code, stdout, stderr } = await demo.ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  const rounds = stdout.split(/^Node 3 is restarted (with .*)\.$/m);
  expect([rounds[1], rounds[3]]).toEqual(["with its data on disk", "with an empty disk"]);
  const [away, withDisk, withNothing] = [
    rounds[0]!,
    rounds[2]!.split("\nAll ")[0]!,
    rounds[4]!,
  ].map((text) =>
    [...text.matchAll(/^ *[\d.]+ s {2}[█·]{30} {2}(\d+) of (\d+) keys missing$/gm)].map(
      ([, lacking, there]) => ({ lacking: Number(lacking), there: Number(there) }),
    ),
  );
  expect(away!.at(-1)!.lacking).toBeGreaterThan(away![0]!.lacking);
  // A restarted member immediately has either the data from before the kill, or nothing.
  expect(withDisk![0]!.lacking).toBeLessThan(withDisk![0]!.there);
  expect(withNothing![0]!.lacking).toBe(withNothing![0]!.there);
  for (const drawn of [withDisk!, withNothing!]) expect(drawn.at(-1)!.lacking).toBe(0);
  const results = stdout.match(/^All 3 nodes are in sync [\d.]+ s after the restart: \d+ keys/gm);
  expect(results).toHaveLength(2);
});

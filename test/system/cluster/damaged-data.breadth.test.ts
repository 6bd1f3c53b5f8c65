// Tests a member whose data is corrupt, truncated or missing. It must copy from the other members,
// and never return data older than theirs.
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { places, startCluster } from "../helpers/cluster-harness.ts";

const KEYS = Array.from({ length: 100 }, (_, i) => `key${i}`);

/**
 * Each case: its name, whether the member shut down gracefully, and the damage to the change log.
 */
const DAMAGES: readonly [string, boolean, (file: string) => void][] = [
  ["cut in half", true, (file) => writeFileSync(file, halfOf(readFileSync(file)))],
  ["emptied", true, (file) => writeFileSync(file, "")],
  ["missing", true, (file) => rmSync(file)],
  ["with a bit that has changed", true, (file) => writeFileSync(file, changed(file))],
  ["with a bit that has changed, after a crash", false, (f) => writeFileSync(f, changed(f))],
];

const halfOf = (bytes: Buffer): Buffer => bytes.subarray(0, bytes.length >> 1);

function changed(file: string): Buffer {
  const bytes = readFileSync(file);
  bytes[bytes.length >> 1]! ^= 4;
  return bytes;
}

it("a member whose data is damaged copies it from the others", { timeout: 120_000 }, async () => {
  const folder = await mkdtemp(join(tmpdir(), "ringlet-ring-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  const cluster = await startCluster({
    places: places(3),
    flags: ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"],
    flagsOf: (index) => ["--data", join(folder, `node${index}`)],
  });
  await cluster.ready();
  const [one, two] = cluster.members;
  const data = join(folder, "node1");
  for (const [what, isOrderly, damage] of DAMAGES) {
    await one!.send(...KEYS.map((key) => ["SET", key, what]));
    await cluster.equal();
    await (isOrderly ? two!.stop() : two!.kill());
    const files = readdirSync(data).filter((name) => /^changes-\d+$/.test(name));
    damage(join(data, files.sort().at(-1)!));
    await two!.start();
    await two!.ready();
    expect(two!.log, what).toContain(
      "is damaged, so the node copies everything from the other members",
    );
    expect(await two!.sendAtOne(...KEYS.map((key) => ["GET", key])), what).toEqual(
      KEYS.map(() => `$${what.length}\r\n${what}\r\n`),
    );
    await cluster.equal();
  }
});

// Repeats cannot-store.test.ts with strict databases, shards and --members.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { runRinglet } from "../helpers/harness.ts";
import { clientOf, readinessOf, startMachine, untilReady, writeKeys } from "../members/machine.ts";
import { fillAndDelete } from "./cannot-store.ts";

it("reports a full strict member, which still applies the log", async () => {
  const { whenFull } = await fillAndDelete(["--strict", "all"]);
  expect(whenFull).toMatch(/^Degraded: /);
});

it.each([[[]], [["--strict", "all", "--strict-shards", "yes"]]])(
  "keeps a server with --members %j ready while it is full or has lost a directory",
  async (flags) => {
    const data = testDirectory();
    const machine = await startMachine(["--members", "2", "--data", data, ...flags]);
    await untilReady(machine);
    const node = ["--node", `${machine.host}:${machine.port}`];
    const status = async () => (await runRinglet(["status", ...node])).stdout.replace(/\s+/g, " ");
    await writeKeys(clientOf(machine));
    await clientOf(machine).config("SET", "maxmemory", 2);
    await expect.poll(status).toMatch(/^Degraded: .* out of memory/);
    rmSync(join(data, "member-0"), { recursive: true });
    await expect.poll(status).toMatch(/^Degraded: .* cannot write to its disk/);
    expect(await readinessOf(machine)).toBe("ready\n");
  },
);

// Follows the README's failover in a strict cluster. Runs alone.
import { expect, it } from "vitest";
import { blocksOf, PageShell } from "../helpers/page-shell.ts";
import { until } from "../helpers/until.ts";

it("README.md: a strict cluster continues after a member is killed", async () => {
  const shell = new PageShell();
  const [before, after] = blocksOf("README.md", "Try a failover");
  await shell.run("mkfifo terminal");
  const port = await shell.port(8102);
  const output = await shell.startDev(`--port ${port} <> terminal`);
  await expect
    .poll(() => shell.run("npx ringlet status --node 127.0.0.1:8102"))
    .toMatch(/^Healthy: all 3 members of the strict cluster/);
  expect(await shell.session(before!.text)).toBe(before!.text);

  await shell.run("echo kill 1 > terminal");
  await until(() => output().includes("[1] exited"), output);
  // A read succeeds once the other members have a leader.
  await expect.poll(() => shell.run("npx ringlet cli -p 8103 GET visits")).toBe('"1"\n');
  expect(await shell.session(after!.text)).toBe(after!.text);
});

// Expiry is judged by the clocks of the servers, and a difference between them is reported.
import { join } from "node:path";
import { expect, it } from "vitest";
import { startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { askMigration, FOLLOWING, startMigration, startSource } from "../migration/migration.ts";
import {
  connect,
  exportFrom,
  importInto,
  runLines,
  startStandalone,
} from "../migration/servers.ts";
import { compare } from "./data.ts";

const HOUR_MS = 3_600_000;

async function startWithClock(leadMs: number) {
  const shift = `const { now } = Date; Date.now = () => now() + ${leadMs};`;
  const node = await startNode({ nodeFlags: ["--import", `data:text/javascript,${shift}`] });
  return connect(node.port);
}

/** Returns the commands that write a lasting key, and a key and a field that expire at `time`. */
const keysUntil = (time: number) => [
  "SET lasting 1",
  `SET session 1 PXAT ${time}`,
  "HSET tokens lasting 1 brief 1",
  `HPEXPIREAT tokens ${time} FIELDS 1 brief`,
];

it("keys that have expired only by a clock far ahead are not verified", async (context) => {
  const [source, ahead] = [await startSource(context, "valkey-9.1"), await startWithClock(HOUR_MS)];
  const keys = keysUntil(Date.now() + HOUR_MS / 2);
  await runLines(source, ...keys);
  await startMigration(source, ahead).shows(FOLLOWING);
  expect(await askMigration("cutover", ahead)).toMatch(
    /the clock of the target is 3\d{3} s ahead of that of the source, so .* not verified/,
  );
  expect(await compare(source, ahead)).toMatchObject({
    code: 2,
    listed: ["clock session", "clock tokens"],
    notes: [expect.stringMatching(/^the clock of B is 3\d{3} s ahead of that of A$/)],
  });
  await runLines(ahead, "DEL lasting");
  expect((await compare(ahead, source)).listed).toContain("missingInA lasting");

  const [node, path] = [await startStandalone(), join(temporaryFolder(), "dump.rdb")];
  await runLines(node, ...keys);
  await exportFrom(node, path);
  expect(await importInto(ahead, path)).toMatch(
    /verified 1 key, 2 not verified \(2 expired only by a clock .*; the clock of the target is 3\d{3} s ahead/,
  );
});

it("an import does not leave out keys that have expired only on the importing machine", async () => {
  const [behind, path] = [await startWithClock(-HOUR_MS), join(temporaryFolder(), "dump.rdb")];
  await runLines(behind, ...keysUntil(Date.now() - HOUR_MS / 2));
  await exportFrom(behind, path);
  await runLines(behind, "FLUSHALL");
  expect(await importInto(behind, path)).toMatch(/verified 3 keys; the clock .* 3\d{3} s behind/);
  expect(await behind.client.hget("tokens", "brief")).toBe("1");
});

// A ring reports the scripts that it refuses, even if the client hides the error.
import { expect, it } from "vitest";
import { places } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { completeSurvey } from "./complete-survey.ts";
import { startInProcess } from "./in-process.ts";

it("scripts with undeclared keys appear in the log and in the status of another member", async () => {
  const cluster = await startInProcess({
    places: places(2),
    flags: ["--read-consistency", "DC_QUORUM", "--write-consistency", "DC_QUORUM"],
  });
  await cluster.ready();
  const { members } = cluster;
  const script = "redis.pcall('DEL', ARGV[1]) redis.pcall('DEL', ARGV[1]) return 1";
  for (const key of ["declared", "other", "another"]) {
    const [, reply] = await members[0]!.send(["SELECT", 2], ["EVAL", script, 1, "declared", key]);
    expect(reply).toBe(":1\r\n");
  }
  const warning = /A script was refused .*ringlet make-strict/g;
  await expect.poll(() => members.flatMap(({ log }) => log.match(warning) ?? [])).toHaveLength(1);

  const other = members.find(({ log }) => log.match(warning) === null)!;
  const status = () => runInProcess(["status", "--node", `127.0.0.1:${other.port}`]);
  const { stdout } = await completeSurvey(status);
  expect(stdout.replace(/\s+/g, " ")).toMatch(
    /Scripts refused because of undeclared keys: 2 in database 2, .*ringlet make-strict/,
  );
  for (const member of members) await member.send(["CONFIG", "RESETSTAT"]);
  expect(JSON.parse(await other.page("/growth"))).not.toHaveProperty("refusedScripts");
});

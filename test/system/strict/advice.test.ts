// Tests the diagnostics for a strict member that is down or has a full disk.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { CLI, inTerminal, Running } from "../shell/run-cli.ts";
import { leaderIndex } from "./leads.ts";
import { pinLeader } from "./pin-leader.ts";

const groupStatus = async (member: ClusterMember) =>
  (await member.send(["RINGLET", "GROUP", "STATUS", "strict"]))[0]!;

const status = async ({ statsUrl }: ClusterMember) =>
  (await runInProcess(["status", "--stats", statsUrl])).stdout;

async function leaderAmong(members: readonly ClusterMember[]): Promise<ClusterMember> {
  let leader: ClusterMember | undefined;
  await until(async () => {
    leader = members[await leaderIndex(members)];
    return leader !== undefined;
  });
  return leader!;
}

async function linesOf(program: Running): Promise<string[]> {
  const { code, stdout } = await program.ended;
  expect(code, stdout).toBe(0);
  return stripVTControlCharacters(stdout).split(/\r?\n/);
}

/** Returns the first heading of each table. */
const tablesIn = (lines: readonly string[]) =>
  lines.flatMap((line) => /^([A-Z]+(?: [A-Z]+)?) {2,}[A-Z]/.exec(line)?.[1] ?? []);

it("reports a killed leader as down with an unknown lag, and in one table in a terminal", async (context) => {
  const cluster = await startInProcess({
    places: places(3),
    processes: [0],
    flags: ["--strict", "all"],
  });
  await cluster.ready();
  const dead = await pinLeader(cluster, 0);
  // Client addresses travel by gossip.
  for (const member of cluster.members) {
    await expect.poll(() => member.page("/ring")).toContain(`:${dead.port}"`);
  }
  await dead.kill();
  const leader = await leaderAmong(cluster.members.filter(({ runs }) => runs));
  await until(async () => (await leader.send(["SET", "key", 1]))[0] === "+OK\r\n");
  expect(await status(leader)).toMatch(new RegExp(`:${dead.port} +down +- `));
  expect(await groupStatus(leader)).not.toMatch(/lag \d{4}/);
  expect(await leader.page("/metrics")).not.toMatch(/member_lag_entries\S* \d{4}/);

  const command = [...CLI.slice(0, -1), "status", "--node", `127.0.0.1:${leader.port}`];
  const [summary, ...reports] = await Promise.all([
    linesOf(inTerminal(context, command)),
    linesOf(inTerminal(context, [...command, "--verbose"])),
    linesOf(new Running(command)),
  ]);
  expect(tablesIn(summary)).toEqual(["MEMBER"]);
  expect(summary).toContainEqual(expect.stringMatching(`:${dead.port} .* down `));
  const tables = ["MEMBER", "MEMBER", "LINK TO", "STRICT DATABASES"];
  expect(reports.map(tablesIn)).toEqual([tables, tables]);
  for (const lines of [summary, ...reports]) {
    expect(lines.join(" ")).not.toMatch(/\b(ring|racks?|tokens?|share|hints?|ranges?|DC_\w+)\b/i);
  }
});

it("reports a full disk as such, and the other members stop counting on the vote", async () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-full-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  // A limit on the size of files, of 2 or 4 MiB depending on the shell, acts as a full disk.
  const limited = ["-c", `trap '' XFSZ; ulimit -f 4096; exec "$0" "$@"`, process.execPath];
  const cluster = await startInProcess({
    places: places(3),
    processes: [2],
    // The default reserve exceeds the limit, so the disk would be full from the start.
    flags: ["--strict", "all", "--disk-reserve", "1mb"],
    flagsOf: (index) => ["--data", join(folder, String(index))],
    runOf: (index) => (index === 2 ? { node: "sh", nodeFlags: limited } : {}),
  });
  await cluster.ready();
  const [healthy, , full] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  for (let key = 0; key < 10; key++) await healthy.send(["SET", key, "x".repeat(500_000)]);
  const reason = "because its disk is full: free disk space, then restart the node";
  await full.logs(reason);
  expect(await full.page("/readyz")).toContain(reason);
  expect((await full.send(["GET", 0]))[0]).toContain(reason);
  expect(await groupStatus(full)).toMatch(/leader: none.*disk is full.*restart: ask another/s);
  expect((await status(full)).replace(/\s+/g, " ")).toContain(reason);
  await until(async () => (await groupStatus(healthy)).includes("restart: none now: 2 of 3"));
  await expect
    .poll(() => status(healthy))
    .toContain(`Degraded: 127.0.0.1:${full.port} cannot write to its disk.`);
  await cluster.stop();
});

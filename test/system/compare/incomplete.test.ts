// `ringlet compare` never says "equal" about data that it has not read.
import { once } from "node:events";
import { type AddressInfo, createServer, connect as dial } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { places } from "../helpers/cluster-harness.ts";
import { startRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { startSource } from "../migration/migration.ts";
import { type Endpoint, HOST, runLines, startStandalone } from "../migration/servers.ts";
import { beginMove, slotOf, startSourceCluster, TAGS } from "../migration/source-cluster.ts";
import { addressOf, asUser, compare } from "./data.ts";

const incomplete = (problem: string) => ({
  code: 2,
  result: "incomplete",
  problems: [expect.stringContaining(problem)],
});

it("reports what a user may not read", async (context) => {
  const [a, b] = [await startSource(context, "redis-server"), await startStandalone()];
  for (const server of [a, b]) await runLines(server, "SET open x", "SADD hidden x");
  for (const rules of ["~open +@all", "~* +@all -dump -sscan"]) {
    expect(await compare(await asUser(a, rules), b)).toMatchObject({
      code: 2,
      counts: { equal: 1 },
      listed: ["unreadable hidden"],
    });
  }
  for (const [rules, problem] of [
    ["~open +@all", "refused SCAN"],
    ["~* +@all -select", "some databases were skipped"],
    ["~* +@all -function", "the function libraries of B"],
    ["~* +@all -ft._dump", "the search indexes of B"],
  ] as const) {
    const report = await compare(a, await asUser(b, rules));
    expect(report).toMatchObject({ code: 2, result: "incomplete" });
    expect(report.problems.join()).toContain(problem);
  }
});

it("does not verify a type that Ringlet lacks", async (context) => {
  const [a, b] = [await startSource(context, "redis-8.8"), await startSource(context, "redis-8.8")];
  for (const server of [a, b]) await runLines(server, "VADD vectors VALUES 2 1 2 x");
  expect(await compare(a, b)).toMatchObject({ code: 2, listed: ["unreadable vectors"] });
});

it("does not trust the empty scan of a ring member without a quorum", async () => {
  const ring = await InProcessRing.start(places(2));
  onTestFinished(() => ring.close());
  const [url, empty] = [`redis://u:p@${addressOf(ring.node(0).address)}`, await startStandalone()];
  await ring.send(0, ["ACL", "SETUSER", "u", "on", ">p", "~*", "+@all", "-ringlet"]);
  expect(await compare(url, empty)).toMatchObject(
    incomplete("may have been read without a quorum"),
  );
  // The read of a migration's marker would fail first, but it reaches only the replicas of one key.
  await ring.send(0, ["ACL", "SETUSER", "u", "+ringlet", "-hgetall"]);
  await ring.stopMember(1);
  await until(async () => (await ring.send(0, ["INFO", "ring"]))[0]!.includes("members_up:1"));
  expect(await compare(url, empty, "--keys-only")).toMatchObject(incomplete("refused SCAN"));
});

it("reads all primaries of a Redis Cluster, unless slots are moving", async (context) => {
  const { primaries, replica } = await startSourceCluster(context, "redis-server", 2);
  const [first, second] = [primaries[0]!, primaries[1]!];
  const b = await startStandalone();
  for (const server of [first, b]) await runLines(server, `SET ${TAGS[0]} x`);
  await runLines(second, `SET ${TAGS[2]} x`);
  expect((await compare(first, b)).listed).toEqual([`missingInB ${TAGS[2]}`]);
  await runLines(b, `SET ${TAGS[2]} x`);
  expect(await compare(b, replica)).toMatchObject({ code: 0, counts: { equal: 2 } });
  expect(await compare(first, second)).toMatchObject(incomplete("the same server or cluster"));
  expect(await compare(await asUser(first, "~* +@all -info -cluster"), b)).toMatchObject(
    incomplete("the primaries of the Redis Cluster cannot be read"),
  );
  await beginMove(slotOf(TAGS[1]), first, second);
  expect(await compare(first, b)).toMatchObject(incomplete("slots are moving"));
});

/** Forwards connections to a server until the client sends SCAN, and then calls `onScan`. */
async function untilScan(to: Endpoint, onScan: (hangUp: () => void) => void) {
  const proxy = createServer((outer) => {
    const inner = dial(to.port, HOST).on("error", () => {});
    inner.pipe(outer.on("error", () => {}).on("close", () => inner.destroy()));
    outer.on("data", (bytes: Buffer) => {
      if (bytes.includes("SCAN")) onScan(() => outer.destroy());
      else inner.write(bytes);
    });
  });
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, HOST), "listening");
  return proxy.address() as AddressInfo;
}

it("reports a scan that a lost connection or a signal has interrupted", async () => {
  const [a, b] = [await startStandalone(), await startStandalone()];
  const closing = await untilScan(b, (hangUp) => hangUp());
  expect(await compare(a, closing)).toMatchObject(incomplete("closed the connection"));
  const silent = await untilScan(b, () => command.process.kill("SIGINT"));
  const command = startRinglet(["compare", addressOf(a), addressOf(silent)]);
  const { code, stdout } = await command.ended;
  expect(stdout).toMatch(/because it was interrupted\nincomplete: /);
  expect(code).toBe(2);
});

it("refuses two names of one server", async () => {
  const a = await startStandalone();
  const other = await untilScan(a, (hangUp) => hangUp());
  expect(await compare(a, other)).toMatchObject(incomplete("the same server"));
});

it("gives each side its own password, and prints neither", async (context) => {
  const a = await startStandalone({ password: "first-pw" });
  const b = await startStandalone({ password: "second-pw" });
  const withoutAuth = await startSource(context, "redis-server", "--rename-command", "AUTH", "");
  const [atA, atB] = [addressOf(a), addressOf(b)];
  for (const [args, env, code, text] of [
    [[atA, atB], { RINGLET_A_PASSWORD: "first-pw", RINGLET_PASSWORD: "second-pw" }, 0, "equal"],
    [[`redis://:first-pw@${atA}`, atB], { RINGLET_B_PASSWORD: "second-pw" }, 0, "equal"],
    [[atA, atB], { RINGLET_A_PASSWORD: "first-pw" }, 2, "Set RINGLET_B_PASSWORD"],
    [[atA, atB], { RINGLET_PASSWORD: "first-pw" }, 2, "cannot read B"],
    [[addressOf(withoutAuth), atB], { RINGLET_PASSWORD: "first-pw" }, 2, "cannot read A"],
    [[atA, atB, `redis://:first-pw@${atA}`], {}, 2, "needs two servers, and was given 3"],
    [[atA, `redis://:first-pw@${atB}/2`], {}, 2, "remove /2"],
    [[atA, "backup.rdb"], {}, 2, "B must be a server, not a file"],
    [[atA, atB, "--b-cert", "x"], {}, 2, "--b-cert and --b-key must be used together"],
    [["--a-instance", HOST, atB], {}, 2, "--a-instance needs the cluster secret"],
  ] as const) {
    const ending = await runInProcess(["compare", ...args], { env });
    const output = ending.stdout + ending.stderr;
    expect([ending.code, output]).toEqual([code, expect.stringContaining(text)]);
    expect(output).not.toContain("-pw");
  }
});

it("gives each side its own TLS files", async () => {
  const flags: string[][] = [];
  for (const side of ["a", "b"]) {
    const authority = new Authority(testDirectory(), side);
    const { cert, key } = authority.issue("node");
    const files = { tlsCertFile: cert, tlsKeyFile: key, tlsCaCertFile: authority.file };
    const node = await createNode({ listen: `${HOST}:0`, ...files });
    onTestFinished(() => node.close());
    const own = [`--${side}-cacert`, authority.file, `--${side}-cert`, cert, `--${side}-key`, key];
    flags.push([`rediss://${addressOf(node.address)}`, ...own]);
  }
  expect((await runInProcess(["compare", ...flags.flat()])).code).toBe(0);
  const { stderr } = await runInProcess(["compare", ...flags[0]!, flags[1]![0]!]);
  expect(stderr).toMatch(/cannot read B: .* Give --b-cacert <file>/);
});

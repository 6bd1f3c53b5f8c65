// A script blocks the event loop of its executor for longer than the link timeout.
import { expect, it } from "vitest";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { WITH_RESTING_CLOCK } from "../helpers/resting-clock.mjs";
import { startInProcess } from "./in-process.ts";

/** The first member runs the scripts, so it needs an event loop of its own. */
const EXECUTOR = 0;

/** The inner loop makes the node check the script between any two rests of the clock. */
const WRITE_AND_SPIN = `
  redis.call('INCR', KEYS[1])
  local start = os.clock()
  while os.clock() - start < 7.2 do for _ = 1, 100000 do end end
  return redis.call('INCR', KEYS[1])`;

it("an executor that runs a long script stays connected, and no write of another member fails", async () => {
  const cluster = await startInProcess({
    places: places(3),
    processes: [EXECUTOR],
    runOf: () => WITH_RESTING_CLOCK,
    flags: [
      ...["--write-consistency", "dc_quorum", "--request-timeout-ms", "20000"],
      // The script outlasts this link timeout, but a stall of a loaded machine does not.
      ...["--link-timeout-ms", "6000", "--busy-reply-threshold", "20000"],
    ],
    flagsOf: () => ["--data", temporaryFolder()],
    secretOf: () => "a secret that makes the members encrypt their links",
  });
  await cluster.ready();
  const [, second, third] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
  for (const member of cluster.members) {
    expect(await member.send(["JSON.SET", "j", "$", "1"])).toEqual(["+OK\r\n"]);
  }
  // The first script loads Lua, and no keep-alive frame is sent during that time.
  expect(await second.send(["EVAL", "return 1", "1", "s"])).toEqual([":1\r\n"]);
  const logged = cluster.members.map(({ log }) => log.length);
  let isRunning = true;
  const script = second.send(["EVAL", WRITE_AND_SPIN, "1", "s"]).finally(() => {
    isRunning = false;
  });
  for (let n = 1; isRunning; n++) expect(await third.send(["INCR", "n"])).toEqual([`:${n}\r\n`]);
  expect(await script).toEqual([":2\r\n"]);
  for (const [i, { log }] of cluster.members.entries()) {
    expect(log.slice(logged[i])).not.toMatch(/is down|considered dead/);
  }
});

it("commands that are queued after slow scripts run or are refused, and never have an unknown outcome", async () => {
  const cluster = await startInProcess({
    places: places(3),
    processes: [EXECUTOR],
    runOf: () => WITH_RESTING_CLOCK,
    flags: [
      ...["--write-consistency", "dc_quorum", "--read-consistency", "dc_quorum"],
      // By default, an executor that gets no processor time for 1.8 s has failed.
      ...["--link-timeout-ms", "20000"],
    ],
  });
  await cluster.ready();
  for (const member of cluster.members) {
    expect(await member.send(["JSON.SET", "j", "$", "1"])).toEqual(["+OK\r\n"]);
  }
  // Together the scripts take longer than the request timeout.
  const spin = ["EVAL", WRITE_AND_SPIN.replace("7.2", "2"), "1", "s"];
  let isRunning = true;
  const scripts = Promise.all(cluster.members.map((member) => member.send(spin))).finally(() => {
    isRunning = false;
  });
  const replies: string[] = [];
  await Promise.all(
    cluster.members.map(async (member) => {
      while (isRunning) replies.push(...(await member.send(["INCR", "n"])));
    }),
  );
  const all = [...replies, ...(await scripts).flat()];
  const unexpected = all.filter((reply) => !/^:|nothing was (done|written)/.test(reply));
  expect(unexpected, unexpected.join("")).toEqual([]);
  const done = replies.filter((reply) => reply.startsWith(":")).length;
  expect(await cluster.members[0]!.send(["INCR", "n"])).toEqual([`:${done + 1}\r\n`]);
});

// Tests --one-server on a strict cluster, with clients on different members.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { startInProcess } from "../cluster/in-process.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { type Cluster, places } from "../helpers/cluster-harness.ts";
import {
  addressOf,
  ask,
  countNamed,
  errorWith,
  infoField,
  onAll,
  open,
  STRICT,
  settingOf,
  statusOf,
  type Three,
} from "./member-clients.ts";

describe("a strict cluster without further flags", () => {
  let cluster: Cluster;
  let all: Three;
  beforeAll(async () => {
    cluster = await startInProcess({ places: places(3), flags: STRICT, keep: true });
    await cluster.ready();
    all = cluster.members as Three;
  });
  afterAll(() => cluster.stop());

  it("lists the clients of all members, with distinct IDs", async () => {
    const workers = await onAll(all, (member) => open(member, "worker"));
    const ids = workers.map(({ id }) => id);
    expect(new Set(ids).size).toBe(3);
    expect(ids.every(Number.isSafeInteger)).toBe(true);
    for (const worker of workers) expect(countNamed(await worker("CLIENT LIST"), "worker")).toBe(3);
    const [client] = workers;
    await client!("HELLO 3");
    expect(await client!(`CLIENT LIST ID ${ids[2]}`)).toMatch(new RegExp(`id=${ids[2]} .*\n$`));
    expect(await client!("CLIENT LIST TYPE odd")).toEqual(errorWith("Unknown client type"));
    for (const command of ["MULTI", "SET k v", "CLIENT LIST", "GET k"]) await client!(command);
    const [set, list, get] = (await client!("EXEC")) as string[];
    expect([set, countNamed(list, "worker"), get]).toEqual(["OK", 3, "v"]);
    expect(await infoField(all[0], "members_not_listed")).toBeUndefined();
  });

  it("kills and unblocks the clients of other members", async () => {
    const [here, there, third] = await onAll(all, (member) => open(member, "victim"));
    there!.raw.begin([["BLPOP", "empty", 0]]);
    await expect.poll(() => here!(`CLIENT UNBLOCK ${there!.id}`)).toBe(1);
    expect(await there!.next()).toBeNull();
    expect(await here!(`CLIENT KILL ID ${there!.id}`)).toBe(1);
    expect([await there!.isOpen(), await third!.isOpen()]).toEqual([false, true]);
    expect(await here!("CLIENT KILL NAME victim SKIPME no")).toBe(2);
    expect([await here!.isOpen(), await third!.isOpen()]).toEqual([false, false]);
  });

  it("checks a user's permissions before it asks other members", async () => {
    await ask(all[0], "ACL SETUSER limited on nopass +@all -client|kill ~*");
    const [user, target] = [await open(all[0]), await open(all[1])];
    await user("AUTH limited x");
    expect(await user(`CLIENT KILL ID ${target.id}`)).toEqual(errorWith("NOPERM"));
    expect(await target("CLIENT KILL USER limited")).toBe(1);
    expect(await user.isOpen()).toBe(false);
  });

  it("redirects invalidations to another member, also for a binary key", async () => {
    const [reader, subscriber, writer] = await onAll(all, (member) => open(member));
    const key = Uint8Array.of(0, 255, 13, 10, 34, 200);
    await subscriber!("SUBSCRIBE __redis__:invalidate");
    expect(await reader!("CLIENT TRACKING ON REDIRECT 7")).toEqual(errorWith("does not exist"));
    expect(await reader!(`CLIENT TRACKING ON REDIRECT ${subscriber!.id}`)).toBe("OK");
    await reader!.raw.send([["GET", key]]);
    await writer!.raw.send([["SET", key, 1]]);
    const names = [String.fromCharCode(...key)];
    expect(await subscriber!.next()).toEqual(["message", "__redis__:invalidate", names]);
  });

  it("reports at the first write that the target of REDIRECT on another member has gone", async () => {
    const [reader, target, admin] = await onAll(all, (member) => open(member));
    await reader!.raw.send([["HELLO", 3]]);
    expect(await reader!(`CLIENT TRACKING ON REDIRECT ${target!.id}`)).toBe("OK");
    await reader!("GET cached");
    expect(await admin!(`CLIENT KILL ID ${target!.id}`)).toBe(1);
    await admin!("SET cached 1");
    expect(await reader!.next()).toEqual(["tracking-redir-broken", target!.id]);
  });

  it("pauses and resumes the writes of all members", async () => {
    const writer = await open(all[2]);
    expect(await ask(all[0], "CLIENT PAUSE 600000 WRITE")).toBe("OK");
    writer.raw.begin([["SET", "paused", 1]]);
    await expect.poll(() => infoField(all[2], "blocked_clients")).toBe("1");
    expect(await ask(all[0], "GET paused")).toBeNull();
    expect(await ask(all[1], "CLIENT UNPAUSE")).toBe("OK");
    expect(await writer.next()).toBe("OK");
    expect(await infoField(all[0], "paused_actions")).toBe("none");
  });

  it("replies to CLIENT PAUSE only after the running writes of all members", async () => {
    const admin = await open(all[1]);
    const writers = await onAll(all, (member) => open(member));
    const increments = Array.from({ length: 20 }, () => ["INCR", "raced"]);
    for (let round = 1; round <= 10; round++) {
      for (const { raw } of writers) raw.begin(increments);
      expect(await admin("CLIENT PAUSE 600000 WRITE")).toBe("OK");
      const counts = [
        await admin("GET raced"),
        ...(await onAll(all, (one) => ask(one, "GET raced"))),
      ];
      expect(new Set(counts).size).toBe(1);
      await admin("CLIENT UNPAUSE");
      for (const { raw } of writers) await raw.receive(increments.length);
      expect(await admin("GET raced")).toBe(`${60 * round}`);
    }
  });

  it("shares the listed settings, and refuses requirepass", async () => {
    const values = {
      maxmemory: "50000000",
      maxclients: "100",
      timeout: "900",
      "tcp-keepalive": "60",
      "slowlog-log-slower-than": "5000",
      "slowlog-max-len": "10",
      "latency-monitor-threshold": "100",
    };
    const words = Object.entries(values).flat().join(" ");
    expect(await ask(all[1], `CONFIG SET ${words} acllog-max-len 5`)).toBe("OK");
    for (const [name, value] of Object.entries(values)) {
      expect(await onAll(all, (member) => settingOf(member, name))).toEqual([value, value, value]);
    }
    expect(await settingOf(all[0], "acllog-max-len")).toBe("128");
    expect(await ask(all[0], "CONFIG SET timeout 1 requirepass x")).toEqual(
      errorWith("ACL SETUSER"),
    );
    expect(await settingOf(all[0], "timeout")).toBe("900");
    await expect.poll(() => statusOf(all[0])).not.toContain("differ");
  });
});

it("works while a member is down, and after its restart", async () => {
  const directory = testDirectory();
  const cluster = await startInProcess({
    places: places(3),
    flags: [...STRICT, "--maxmemory", "40mb"],
    flagsOf: (index) => ["--data", join(directory, `${index}`)],
  });
  await cluster.ready();
  const [first, second, down] = cluster.members as Three;
  const [here, there, lost] = await onAll([first, second, down], (one) => open(one, "worker"));
  const subscriber = await open(second);
  await subscriber("SUBSCRIBE __redis__:invalidate");
  expect(await lost!(`CLIENT TRACKING ON REDIRECT ${subscriber.id}`)).toBe("OK");
  await down.stop();
  await expect.poll(() => infoField(first, "members_not_listed")).toBe(addressOf(down));
  // The subscriber must learn that invalidations have ended.
  await expect.poll(subscriber.isOpen).toBe(false);
  expect(countNamed(await here!("CLIENT LIST"), "worker")).toBe(2);
  expect(await here!(`CLIENT TRACKING ON REDIRECT ${there!.id}`)).toBe("OK");
  const namesMember = errorWith(`member ${addressOf(down)} `);
  expect(await here!(`CLIENT KILL ID ${there!.id}`)).toEqual(namesMember);
  expect(await there!.isOpen()).toBe(false);
  expect(await here!("CONFIG SET maxmemory 60000000")).toBe("OK");
  expect(await here!("CLIENT PAUSE 600000 WRITE")).toEqual(namesMember);
  expect(await infoField(second, "paused_actions")).toBe("write");

  await down.start();
  await expect.poll(() => infoField(down, "paused_actions")).toBe("write");
  await expect.poll(() => settingOf(down, "maxmemory")).toBe("60000000");
  await cluster.ready();
  const newcomer = await open(down);
  // A counter that starts at the same point would be within a few IDs of the earlier run.
  expect(Math.abs(newcomer.id - lost!.id)).toBeGreaterThan(1000);
  expect(await here!("CLIENT PAUSE 600000 ALL")).toBe("OK");

  await down.stop();
  await down.start();
  await down.logs("has the value that the cluster has stored");
  await down.linkedTo([first, second]);
  expect(await ask(down, "CLIENT UNPAUSE")).toBe("OK");
  expect(await ask(first, "SET resumed 1")).toBe("OK");
});

it("keeps commands and settings local with --one-server no, and warns about differences", async () => {
  const cluster = await startInProcess({
    places: places(3),
    flags: STRICT,
    flagsOf: (index) => (index === 0 ? [] : ["--one-server", "no"]),
  });
  await cluster.ready();
  const all = cluster.members as Three;
  const [shared, local, other] = all;
  const [first, second, third] = await onAll(all, (member) => open(member, "worker"));
  expect(countNamed(await first!("CLIENT LIST"), "worker")).toBe(3);
  expect(countNamed(await second!("CLIENT LIST"), "worker")).toBe(1);
  expect(await second!(`CLIENT KILL ID ${third!.id}`)).toBe(0);
  expect(await second!(`CLIENT TRACKING ON REDIRECT ${third!.id}`)).toEqual(
    errorWith("set --one-server"),
  );
  const others = `${addressOf(local)}, ${addressOf(other)}`;
  await expect
    .poll(() => statusOf(shared))
    .toContain(`differ in one-server: yes on ${addressOf(shared)}; no on ${others}.`);
  expect(await statusOf(shared)).not.toContain("maxmemory");
  expect(await first!("CONFIG SET timeout 900")).toEqual(errorWith(`--one-server: ${others}`));
  expect(await second!("CONFIG SET maxmemory 50000000")).toBe("OK");
  expect(await onAll(all, (one) => settingOf(one, "timeout"))).toEqual(["900", "0", "0"]);
  expect(await onAll(all, (one) => settingOf(one, "maxmemory"))).toEqual(["0", "50000000", "0"]);
  await expect.poll(() => statusOf(other)).toContain(`; 50000000 on ${addressOf(local)}.`);
});

// A command that waits for CLIENT PAUSE is dropped when its client goes away.
import { expect, it } from "vitest";
import { settle, TestNode } from "./node-under-test.ts";

it.each(["endInput", "hangUp"] as const)("drops the commands of a client after %s", async (how) => {
  const node = new TestNode();
  const [admin, stays] = [node.connect(), node.connect()];
  admin.run("RPUSH", "jobs", "job");
  admin.run("CLIENT", "PAUSE", "60000", "WRITE");
  for (const command of [
    ["SET", "owner", "abandoned"],
    ["BLPOP", "jobs", "0"],
  ]) {
    const client = node.connect();
    client.send(command, ["INCR", "count"]);
    client[how]();
    await settle();
    expect(client.closed).toBe(true);
  }
  stays.send(["INCR", "count"]);
  admin.run("CLIENT", "UNPAUSE");
  await settle();
  expect(stays.read()).toBe(1);
  expect([admin.run("GET", "owner"), admin.run("LLEN", "jobs")]).toEqual([null, 1]);
});

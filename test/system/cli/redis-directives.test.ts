// Tests the directives `save` and `tls-replication` of a redis.conf in a running node.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { built, FREE, TEXT } from "../bucket/nodes.ts";
import { testDirectory } from "../helpers/certificates.ts";

function configure(text: string) {
  const dir = testDirectory();
  const [confFile, included] = [join(dir, "redis.conf"), join(dir, "other.conf")];
  const head = `dir ${JSON.stringify(dir)}\ndisk-reserve 64kb\n`;
  writeFileSync(included, "save 7 7\n");
  writeFileSync(confFile, head + text.replace("other.conf", JSON.stringify(included)));
  return {
    start: () => built.createNode({ confFile, listen: false }),
    read: () =>
      readFileSync(confFile, "utf8")
        .slice(head.length)
        .replace(JSON.stringify(included), "other.conf"),
  };
}

it.each([
  ["save 900 1 # rare\nsave 300 10\n", "60 5", "save 60 5 # rare\n\n"],
  ["", "3600 1 60 5", "save 3600 1\nsave 60 5\n"],
  ["save 900 1\ninclude other.conf\n", "60 5", '\ninclude other.conf\nsave ""\nsave 60 5\n'],
  ["appendonly yes\nsave 900 1\n", "", 'appendonly yes\nsave ""\n'],
  // The line `save ""` would turn the data directory off.
  ["appendonly no\nsave 900 1\n", "", "appendonly no\n\n"],
])("CONFIG REWRITE replaces the rules of %j with %j", async (before, rules, after) => {
  const file = configure(before);
  {
    await using node = await file.start();
    await node.execute(["CONFIG", "REWRITE"]);
    expect(file.read()).toBe(before);
    await node.execute(["CONFIG", "SET", "save", rules]);
    await node.execute(["CONFIG", "REWRITE"]);
    expect(file.read()).toBe(after);
    await node.set("key", "value");
  }
  await using node = await file.start();
  expect(await node.execute(["CONFIG", "GET", "save"], { as: "plain" })).toEqual({ save: rules });
  expect(await node.get("key", TEXT)).toBe("value");
});

it("tls-replication refuses REPLICAOF, which would send the password in clear text", async () => {
  await using primary = await built.createNode({ listen: FREE });
  await using node = await configure("tls-replication yes\nmasterauth secret\n").start();
  const following = node.execute(["REPLICAOF", "127.0.0.1", primary.address.port]);
  await expect(following).rejects.toThrow("tls-replication is on");
  expect(await node.execute(["INFO", "replication"], TEXT)).toContain("role:master");
  expect(await node.execute(["REPLICAOF", "NO", "ONE"], TEXT)).toBe("OK");
});

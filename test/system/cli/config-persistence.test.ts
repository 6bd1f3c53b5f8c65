// Tests how the values of CONFIG SET survive a restart: in the configuration file, or on disk.
import {
  chmodSync,
  lstatSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { connect, startAll, startOne, threeMembers } from "../acl/nodes.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { startNode } from "../helpers/harness.ts";

function write(name: string, text: string, dir = testDirectory()): string {
  writeFileSync(join(dir, name), text.replaceAll("$DIR", dir), "latin1");
  return join(dir, name);
}

const textOf = (path: string) => readFileSync(path, "latin1");
const PASSWORD = "* a\"b\\x41 #c\nport 1\r'é\u2028: {$&}";

it("CONFIG SET appendonly accepts the value that is in effect, and explains any other", async () => {
  const { send } = connect(await startOne({ data: testDirectory() }));
  expect(await send("CONFIG SET appendonly YES")).toBe("OK");
  expect(await send("CONFIG SET appendonly no")).toMatch(/configured at startup with --data/);
});

describe("CONFIG REWRITE", () => {
  it("edits only the changed lines of a redis.conf, and follows a symbolic link", async () => {
    const dir = testDirectory();
    write("late.conf", "timeout 9\n", dir);
    const lines = [
      "# caf\xe9",
      'save ""',
      "maxmemory 1gb",
      "  MAXMEMORY 2gb # generous",
      "timeout 5",
      "maxclients 50",
      "client-output-buffer-limit pubsub 1mb 0 0",
      "include late.conf",
    ];
    const target = write("real.conf", lines.join("\r\n"), dir);
    chmodSync(target, 0o640);
    const confFile = join(dir, "redis.conf");
    symlinkSync(target, confFile);
    const { send } = connect(await startOne({ confFile, maxclients: 70 }));
    await send("CONFIG SET maxmemory 100mb timeout 600 notify-keyspace-events Ex");
    await send("CONFIG SET client-output-buffer-limit", "normal 5mb 0 0");
    for (let time = 0; time < 2; time++) {
      expect(await send("CONFIG REWRITE")).toBe("OK");
      expect(textOf(target).split("\r\n")).toEqual([
        ...lines.slice(0, 2),
        "",
        "  maxmemory 104857600 # generous",
        "",
        ...lines.slice(5),
        "notify-keyspace-events xE",
        "client-output-buffer-limit normal 5242880 0 0",
        "timeout 600",
        "",
      ]);
    }
    expect(lstatSync(confFile).isSymbolicLink()).toBe(true);
    expect(statSync(target).mode & 0o777).toBe(0o640);
    expect(readdirSync(dir)).toEqual(["late.conf", "real.conf", "redis.conf"]);
    expect(await send("INFO server")).toContain(`config_file:${confFile}\r\n`);
  });

  it.each([
    ["redis.conf", 'save ""\nrequirepass old # secret\n'],
    ["flat.yml", '\xef\xbb\xbfrequirepass: "old" # secret\ntimeout: 900'],
    ["pool.yml", "pool:\n  requirepass: old # secret\n  timeout: 900\n"],
  ])("preserves every changeable setting and any password in %s", async (name, text) => {
    const confFile = write(name, text);
    const node = await startOne({ confFile });
    const { send } = connect(node, undefined, "old");
    const all = (await send("CONFIG GET *")) as string[];
    for (let at = 0; at < all.length; at += 2) {
      const value = all[at + 1]!;
      const other = /^\d+$/.test(value)
        ? String((Number(value) || 99_999) + 1)
        : value === "no"
          ? "yes"
          : "no";
      if (all[at] !== "maxmemory") await send("CONFIG SET", all[at]!, other);
    }
    await send("CONFIG SET latency-tracking-info-percentiles", "");
    expect(await send("CONFIG SET requirepass", PASSWORD)).toBe("OK");
    expect(await send("CONFIG REWRITE")).toBe("OK");
    expect(textOf(confFile)).toContain(" # secret");

    const withoutPort = (values: unknown) => (values as string[]).slice(0, -2);
    const again = connect(await startOne({ confFile }), undefined, PASSWORD).send;
    expect(withoutPort(await again("CONFIG GET *"))).toEqual(
      withoutPort(await send("CONFIG GET *")),
    );
  });

  it("writes the users, and a user that is deleted afterwards does not return", async () => {
    const confFile = write("redis.conf", 'dir "$DIR"\nuser old on nopass\nuser shop on >a\n');
    const node = await startOne({ confFile });
    const { send } = connect(node);
    await send("ACL DELUSER old");
    await send("ACL SETUSER shop +get", '~"é\\*', "(+set ~b)");
    await send("ACL SETUSER later on >b");
    expect(await send("CONFIG REWRITE")).toBe("OK");
    const other = connect(await startOne({ confFile, data: testDirectory() }));
    expect(await other.send("ACL LIST")).toEqual(await send("ACL LIST"));
    await send("ACL DELUSER later");
    await node.close();
    expect(await connect(await startOne({ confFile })).send("ACL USERS")).toEqual([
      "default",
      "shop",
    ]);
  });

  it.each([
    ["flow.yml", "{ maxclients: 50, timeout: 900 }", /layout/],
    ["redis.conf", 'save ""\ninclude users.conf', /included file; use aclfile/],
  ])("leaves %s unchanged if it cannot hold the changes", async (name, text, message) => {
    const dir = testDirectory();
    write("users.conf", "user shop on nopass", dir);
    const confFile = write(name, text, dir);
    const { send } = connect(await startOne({ confFile }));
    await send("CONFIG SET maxclients 60");
    await send("ACL SETUSER shop off");
    expect(await send("CONFIG REWRITE")).toMatch(message);
    expect(textOf(confFile)).toBe(text);
    rmSync(confFile);
    expect(await send("CONFIG REWRITE")).toMatch(/^ERR Rewriting config file: .*does not exist/);
  });

  it("does not write the flags of ringlet serve, and warns that they take precedence", async () => {
    const confFile = write("redis.conf", 'save ""\n');
    const node = await startNode({ flags: [confFile, "--maxclients", "50", "--timeout", "900"] });
    const { send } = connect({ address: { host: node.host, port: node.port } });
    await send("CONFIG SET maxclients 60");
    expect(await send("CONFIG REWRITE")).toBe("OK");
    expect(textOf(confFile)).toBe('save ""\nmaxclients 60\n');
    await expect.poll(() => node.stderr).toMatch(/"maxclients".*overrides a setting/);
  });
});

it("cluster-wide settings survive a restart of all members, unless their flag has changed", async () => {
  const dir = testDirectory();
  const start = await threeMembers();
  const first = await startAll((at) => start(at, { data: join(dir, String(at)) }));
  const { send } = connect(first[0]!);
  expect(await send("CONFIG SET split-transactions yes search-timeout 700 timeout 900")).toBe("OK");
  await Promise.all(first.map((node) => node.close()));

  // This member did not receive the command, and starts without the others.
  const again = connect(await start(2, { data: join(dir, "2"), searchTimeout: 5 })).send;
  expect(await again("CONFIG GET split-transactions")).toEqual(["split-transactions", "yes"]);
  expect(await again("CONFIG GET search-timeout")).toEqual(["search-timeout", "5"]);
  expect(await again("CONFIG GET timeout")).toEqual(["timeout", "0"]);
});

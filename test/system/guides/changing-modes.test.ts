// Follows docs/operations/changing-modes.md from a standalone node through the other modes and back.
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { blocksOf, PageShell } from "../helpers/page-shell.ts";

const MODES = breadth(
  ["Standalone", "Strict"],
  [
    "Standalone",
    "Strict",
    "Ring",
    "Standalone",
    "Shards",
    "Ring",
    "Shards",
    "Strict",
    "Standalone",
  ],
);
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const LIVE = "From a standalone node or a strict cluster";
const WITH_FILE = "From a ring or shards";

const membersOf = (mode: string) => (mode === "Standalone" ? [1] : [1, 2, 3]);

/** Returns a block of the page. Each move has its own ports and directories. */
const commandsOf = (move: number, heading: string, block = 0, oldMember = 1) =>
  blocksOf("docs/operations/changing-modes.md", heading)
    [block]!.text.replaceAll(":701", `:80${move}`)
    .replaceAll(":711", `:81${move}`)
    .replaceAll("7001", `80${move - 1}${oldMember}`)
    .replaceAll("new/", `data-${move}/`);

async function connect(shell: PageShell, move: number, username = "default") {
  const port = await shell.port(8001 + move * 10);
  const options = { host: "127.0.0.1", port, username, password: `${username}-secret` };
  const client = new Redis({ ...options, retryStrategy: null }).on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

async function start(shell: PageShell, move: number, mode = MODES[move]!) {
  await shell.start(commandsOf(move, mode));
  for (const member of membersOf(mode)) await shell.listens(8000 + move * 10 + member);
  const status = () => shell.run(`npx ringlet status --node 127.0.0.1:80${move}1`);
  await expect.poll(status, { interval: 500 }).toMatch(/^Healthy/);
  return await connect(shell, move);
}

it("keys, users, functions and indexes survive each change of mode", async () => {
  const shell = new PageShell();
  shell.set("RINGLET_REQUIREPASS", "default-secret");
  shell.set("RINGLET_FROM_PASSWORD", "default-secret");
  await shell.run("echo 'user default on >default-secret ~* &* +@all' > users.acl");
  let client = await start(shell, 0);
  await client.call("ACL", "SETUSER", "app", "on", ">app-secret", "~doc:*", "+@all");
  await client.call("FUNCTION", "LOAD", LIBRARY);
  await client.call("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "title", "TEXT");
  await client.hset("doc:1", "title", "hello");
  await client.expireat("doc:1", 99999999999);

  for (let move = 1; move < MODES.length; move++) {
    const atOldMembers = (heading: string) =>
      Promise.all(
        membersOf(MODES[move - 1]!).map((n) => shell.run(commandsOf(move, heading, 0, n))),
      );
    // PageShell formats replies as a terminal does, but this output goes into a file.
    await shell.run(
      commandsOf(move, "1. Save the users").replace("npx ringlet", "node bin/ringlet.mjs"),
    );
    const next = await start(shell, move);
    const isLive = /Standalone|Strict/.test(MODES[move - 1]!);
    if (isLive) await expect.poll(await shell.start(commandsOf(move, LIVE))).toContain("following");
    await client.incr("moves");
    if (isLive) await shell.run(commandsOf(move, LIVE, 1));
    else await atOldMembers(WITH_FILE);
    const pausedWrite = client.incr("moves").catch(() => "not acknowledged");
    if (MODES[move - 1] === "Ring") await shell.run(commandsOf(move, WITH_FILE, 1));
    if (!isLive) await shell.run(commandsOf(move, WITH_FILE, 2));
    await atOldMembers("4. Switch the application");
    expect(await pausedWrite).toBe("not acknowledged");

    client = next;
    expect(await client.get("moves")).toBe(String(move));
    expect(await client.call("FCALL", "one", 1, "doc:1")).toBe(1);
    expect(JSON.stringify(await client.call("FT.SEARCH", "docs", "hello"))).toContain("doc:1");
    const app = await connect(shell, move, "app");
    expect(await app.expiretime("doc:1")).toBe(99999999999);
    await expect(app.get("moves")).rejects.toThrow("NOPERM");
  }

  // Each mode refuses the directory of the previous mode, and prints the commands for the move.
  for (let move = 1; move < MODES.length; move++) {
    if (MODES[move - 1] === "Shards" && MODES[move] === "Strict") {
      // The directory of a shard implies --strict-shards.
      const member = await start(shell, move - 1, "Strict");
      expect(await member.config("GET", "strict-shards")).toEqual(["strict-shards", "yes"]);
      continue;
    }
    const onOldData = commandsOf(9, MODES[move]!)
      .replace("in 1 2 3", "in 1")
      .replace("data-9", `data-${move - 1}`);
    await expect
      .poll(await shell.start(onOldData))
      .toMatch(/snapshot export move.rdb.*snapshot import move.rdb/);
  }
}, 600_000);

// Tests the ACL rules that Redis and Valkey accept, and the indexes of a user with a key prefix.
import { spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Redis } from "ioredis";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { freePort, started } from "../helpers/other-servers.ts";
import { requireProgram, requireServer } from "../helpers/programs.ts";
import { connect, MODE_NAMES, MODES, startOne } from "./nodes.ts";

async function startServer(program: string, ...args: string[]): Promise<Redis> {
  const port = await freePort();
  const flags = [...args, "--port", String(port), "--bind", "127.0.0.1", "--save", ""];
  const child = spawn(program, flags, { stdio: "ignore" });
  onTestFinished(() => void child.kill("SIGKILL"));
  await started(child, port);
  const redis = new Redis({ host: "127.0.0.1", port });
  onTestFinished(() => redis.disconnect());
  return redis;
}

const SERVERS = ["redis-server", "redis-8.8", "valkey-9.1"] as const;
const programOf = (name: (typeof SERVERS)[number], context: TestContext) =>
  name === "redis-server" ? requireProgram(context, name) : requireServer(context, name);

it.for(SERVERS)("an ACL file of %s loads with a rule for every name", async (name, context) => {
  const aclfile = join(testDirectory(), "users.acl");
  writeFileSync(aclfile, "");
  const redis = await startServer(programOf(name, context), "--aclfile", aclfile);
  const commands = (await redis.call("COMMAND", "LIST")) as string[];
  const categories = ((await redis.call("ACL", "CAT")) as string[]).map((one) => `@${one}`);
  for (const [index, one] of [...commands, ...categories].entries()) {
    await redis.call("ACL", "SETUSER", `plus${index}`, `+${one}`);
    await redis.call("ACL", "SETUSER", `minus${index}`, "+@all", `-${one}`);
  }
  await redis.call("ACL", "SETUSER", "shop", "on", ">pw", "~*", "+@all", "-failover", "-del");
  await redis.call("ACL", "SAVE");

  const shop = connect(await startOne({ aclfile }), "shop", "pw");
  expect(await shop.send("SET a 1")).toBe("OK");
  expect(await shop.send("DEL a")).toMatch(/^NOPERM/);
});

it.for(SERVERS)("the users in a redis.conf that %s has rewritten load", async (name, context) => {
  const dir = testDirectory();
  const confFile = join(dir, "redis.conf");
  writeFileSync(confFile, `dir "${dir}"\n`);
  const redis = await startServer(programOf(name, context), confFile);
  await redis.call("ACL", "SETUSER", "shop", "on", ">pw", "~shop:*", "+@all", "-replconf");
  await redis.call("CONFIG", "REWRITE");

  const node = await startOne({ confFile, listen: undefined, port: await freePort() });
  const shop = connect(node, "shop", "pw");
  expect(await shop.send("SET shop:a 1")).toBe("OK");
  expect(await shop.send("SET a 1")).toMatch(/^NOPERM/);
});

it("accepts rules for the commands of modules, and refuses misspelled names", async () => {
  const { send } = connect(await startOne());
  expect(await send("ACL SETUSER u +CF.ADD -ts.range +@timeseries +failover|abort")).toBe("OK");
  for (const rule of ["+replconff", "-cluster|rest", "+@blom", "+bf.ad", "-ft.config|st", "+v"]) {
    expect(await send(`ACL SETUSER u ${rule}`)).toMatch(/Unknown command or category/);
  }
});

it("forbids one subcommand of FT.CONFIG, as Redis 8 does", async () => {
  const node = await startOne({ aclUsers: "user u on >pw ~* +@all -ft.config|set" });
  const { send } = connect(node, "u", "pw");
  expect(await send("FT.CONFIG SET TIMEOUT 5")).toMatch(/^NOPERM/);
  expect(await send("FT.CONFIG GET TIMEOUT")).toEqual([["TIMEOUT", "10000"]]);
});

it.each(MODE_NAMES)("in %s, a user changes only the indexes on its own prefix", async (mode) => {
  const aclUsers = "user shop on >pw ~shop:* %R~shared:* +@all (~other:* +@string)";
  const nodes = await MODES[mode]({ aclUsers });
  const admin = connect(nodes[0]!).send;
  for (const name of ["shared", "other"]) {
    const create = `FT.CREATE ${name} PREFIX 2 shop: ${name}: SCHEMA a TAG`;
    await expect.poll(() => admin(create)).toBe("OK");
  }
  await admin("FT.ALIASADD alias shared");
  await admin("HSET shared:1 a x");

  for (const node of nodes) {
    const shop = connect(node, "shop", "pw").send;
    // redis-om drops the index before it creates it, and expects this error the first time.
    expect(await shop("FT.DROPINDEX shop:index")).toBe("Unknown index name");
    expect(await shop("FT.CREATE shop:index ON HASH PREFIX 1 shop: SCHEMA a TAG")).toBe("OK");
    expect(await shop("FT.ALTER shop:index SCHEMA ADD b TAG")).toBe("OK");
    expect(await shop("FT.DROPINDEX shop:index")).toBe("OK");
    for (const name of ["shared", "other", "alias"]) {
      for (const line of ["FT.ALTER ? SCHEMA ADD b TAG", "FT.DROPINDEX ?", "FT.DROP ?"]) {
        expect(await shop(line.replace("?", name))).toMatch(/^NOPERM/);
      }
    }
    expect(await shop("EVAL", "return redis.call('FT.DROPINDEX', 'shared')", "0")).toMatch(/^\w+ /);
    await shop("MULTI");
    expect(await shop("FT.DROPINDEX shared")).toMatch(/^NOPERM/);
  }
  expect(await admin("FT._LIST")).toEqual(["other", "shared"]);

  const shop = connect(nodes[0]!, "shop", "pw").send;
  await shop("FT.CREATE shop:index PREFIX 1 shop: SCHEMA a TAG");
  await shop("HSET shop:1 a x");
  const isStrict = mode === "a strict cluster";
  expect(await shop("FT.DROPINDEX shop:index DD")).toMatch(isStrict ? /without DD/ : /^OK$/);
  expect(await admin("EXISTS shop:1")).toBe(Number(isStrict));
  expect(await admin("EXISTS shared:1")).toBe(1);
});

// Tests the commands that --disable-commands and rename-command take from clients.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { issuerOf } from "../../unit/server/tickets/issuer.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { connect, MODE_NAMES, MODES, startAll, startOne, threeMembers } from "./nodes.ts";

const UNKNOWN = /^ERR unknown command/;
const IN_SCRIPT = /^(ERR Unknown Redis command|NOPERM)/;
const CALL = "return redis.call(ARGV[1], KEYS[1])";
const LIBRARY = `#!lua name=lib
redis.register_function('call', function(KEYS, ARGV) ${CALL} end)`;

it.each(MODE_NAMES)("in %s, no client or script can run a disabled command", async (mode) => {
  // The kernel runs INCR itself, and the host runs the other commands.
  const nodes = await MODES[mode]({
    disableCommands: "FLUSHDB, incr getdel,config,failover",
    aclUsers: "user shop on >pw ~k* +@all",
  });
  const admin = connect(nodes[0]!).send;
  await expect
    .poll(() => admin("EVAL", "return redis.call('SET', KEYS[1], 5)", "1", "k"))
    .toBe("OK");
  expect(await admin("FUNCTION LOAD", LIBRARY)).toBe("lib");
  for (const node of nodes) {
    for (const { send } of [connect(node), connect(node, "shop", "pw")]) {
      for (const line of ["flushdb", "INCR k", "INCR", "GETDEL k", "CONFIG GET port", "CONFIG X"]) {
        expect(await send(line)).toMatch(UNKNOWN);
      }
      for (const name of ["INCR", "GETDEL"]) {
        expect(await send("EVAL", CALL, "1", "k", name)).toMatch(IN_SCRIPT);
        expect(await send("FCALL call 1 k", name)).toMatch(IN_SCRIPT);
      }
      expect(await send("EVAL", CALL, "1", "k", "GET")).toBe("5");
      await send("MULTI");
      expect(await send("INCR k")).toMatch(UNKNOWN);
      expect(await send("EXEC")).toMatch(/^EXECABORT/);
      await send("MULTI");
      await send("EVAL", CALL, "1", "k", "INCR");
      expect(await send("EXEC")).toMatchObject([{ message: expect.stringMatching(IN_SCRIPT) }]);
      await send("RINGLET RESUME", `series-${Math.random()}`);
      expect(await send("RINGLET ONCE 1 INCR k")).toMatch(UNKNOWN);
    }
    await expect(node.execute(["FLUSHDB"])).rejects.toThrow(/unknown command/);
  }
  expect(await admin("INCRBY k 1")).toBe(6);
});

it.each([{ strict: "all" }, { writeConsistency: "dc_quorum" }] as const)(
  "with %j, the member that receives a command decides for all members",
  async (options) => {
    const start = await threeMembers({ ...options, readConsistency: "dc_quorum" });
    const nodes = await startAll((at) => start(at, at === 0 ? {} : { disableCommands: "incr" }));
    const [open, closed] = [connect(nodes[0]!).send, connect(nodes[1]!).send];
    await expect.poll(() => closed("EVAL", CALL, "1", "k", "GET")).toBe(null);
    for (const key of ["a", "b", "c", "d", "e", "f"]) {
      expect(await open("INCR", key)).toBe(1);
      expect(await open("EVAL", CALL, "1", key, "INCR")).toBe(2);
      expect(await closed("EVAL", CALL, "1", key, "INCR")).toMatch(/^NOPERM/);
      expect(await closed("GET", key)).toBe("2");
    }
  },
);

it("replays and imports commands that are disabled now", async () => {
  const dir = testDirectory();
  writeFileSync(join(dir, "appendonly.aof"), "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n");
  const confFile = join(dir, "redis.conf");
  const disabled = ["SET", "RESTORE", "FLUSHALL"].map((name) => `rename-command ${name} ""`);
  writeFileSync(confFile, [`dir "${dir}"`, "appendonly yes", ...disabled].join("\n"));
  for (let run = 0; run < 2; run++) {
    const node = await startOne({ confFile, disableCommands: "keys" });
    const { send } = connect(node);
    expect(await send("GET k")).toBe("v");
    expect(await send("SET k other")).toMatch(UNKNOWN);
    expect(await send("KEYS *")).toMatch(UNKNOWN);
    await node.close();
  }
});

it.each([
  [{ disableCommands: "flushdbb" }, /no command "flushdbb"; the closest match is flushdb/],
  [{ disableCommands: "config|set" }, /forbid it with an ACL rule/],
])("a node does not start with %j", async (options, message) => {
  await expect(startOne(options)).rejects.toThrow(message);
});

it.each(breadth(MODE_NAMES.slice(0, 2), MODE_NAMES))(
  "in %s, the scripts of a ticket cannot run a disabled command",
  async (mode) => {
    const issuer = await issuerOf("HS256");
    const ticketKeys = join(testDirectory(), "keys.json");
    writeFileSync(ticketKeys, JSON.stringify({ keys: [issuer.jwk] }));
    const nodes = await MODES[mode]({ ticketKeys, disableCommands: "incr,flushdb,hgetall,lrange" });
    for (const ringlet of [{ admin: true }, { read: ["k*"], write: ["k*"] }]) {
      const ticket = await issuer.sign({ exp: Date.now() / 1000 + 600, ringlet });
      for (const node of nodes) {
        const { send } = connect(node, undefined, ticket);
        await expect.poll(() => send("EVAL", CALL, "1", "k", "GET")).toBe(null);
        expect(await send("EVAL", CALL, "1", "k", "HLEN")).toBe(0);
        expect(await send("EVAL", CALL, "1", "k", "INCR")).toMatch(IN_SCRIPT);
        expect(await send("INCR k")).toMatch(UNKNOWN);
      }
    }
  },
);

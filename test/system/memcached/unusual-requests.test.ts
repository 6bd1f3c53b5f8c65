// Unusual requests get the same replies as from memcached, and the value of a refused request never
// runs as a command, both on a node with its own items and in proxy mode.
import { expect, it, type TestContext } from "vitest";
import { serveBefore } from "../helpers/in-process.ts";
import { startMemcached } from "../helpers/other-servers.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { LineClient, serveMemcached } from "./servers.ts";

const PORTS = {
  "a node": async () => (await serveMemcached()).memcachedPort,
  "a strict node": async () => (await serveMemcached(["--strict", "all"])).memcachedPort,
  "a proxy": async (context: TestContext) =>
    (await serveBefore(await RestartableServer.memcached(context), 1)).port,
};

const MANY_KEYS = Array.from({ length: 8000 }, (_, i) => `catalogue:product:page:${i}`).join(" ");
const ACCEPTED = [
  ...["a\tb", "a\x1f", "a\r", "\x7f"].map(
    (key) => `set ${key} 1 0 1\r\nx\r\nget a\r\nget ${key}\r\nget n\r\nmg ${key} k v`,
  ),
  ...["4294967297 0 1", "+1 +60 +1", "-0 0 1 extra", "\t2 0\t 1\tx"].map(
    (words) => `set a ${words}\r\nx\r\nget a`,
  ),
  "ms a\tb +1 T+50 F4294967299 O\x01 Pone Ltwo h\r\nx\r\nmg a\tb f v u I",
  "set n 0 0 1\r\n1\r\nincr n +1 extra\r\nma n D+2 v I\r\ntouch n +50 extra\r\nmd n N5",
  ...[" 5", "+5", "5\t", "5 apples"].map(
    (value) => `set n 7 0 ${value.length}\r\n${value}\r\nincr n 99999999\r\nmg n f t v`,
  ),
  "gat 0\r\nverbosity 0 extra",
  `set last 0 0 1\r\nx\r\nget ${MANY_KEYS} last\r\n get ${MANY_KEYS} last`,
  `gat 0 ${MANY_KEYS.slice(0, 3000)} a\r last`,
];

const VALUE = "delete session";
const REFUSED = [
  `set ${"k".repeat(251)} 0 0 14`,
  "set a\0b 0 0 14",
  "set two words 0 3600 14",
  "add  0 0 14",
  "replace a -1 0 14",
  "append a 0 1.5 14",
  "prepend a 0 0 14 too many",
  "cas a 0 0 14",
  "cas a 0 0 14 x",
  "ms two words 14 T5",
  "ms ! 14 b",
  "ms a 14 !",
  `ms a 14 ${"O1 ".repeat(20)}`,
];

it.for(Object.entries(PORTS))("%s accepts what memcached accepts", async ([, open], context) => {
  const theirs = new LineClient(await startMemcached(context, ["-U", "0", "-t", "1"]));
  const ours = new LineClient(await open(context));
  for (const requests of ACCEPTED) {
    const expected = await theirs.ask(`${requests}\r\n`);
    expect(expected).not.toContain("ERROR");
    expect(await ours.ask(`${requests}\r\n`), requests.slice(0, 60)).toBe(expected);
  }
});

it.for(Object.entries(PORTS))(
  "%s skips the value of a refused request",
  async ([, open], context) => {
    const client = new LineClient(await open(context));
    await client.ask("set session 0 0 1\r\nx\r\n");
    for (const line of REFUSED) {
      expect(await client.ask(`${line}\r\n${VALUE}\r\nget session\r\n`), line).toMatch(
        /^(CLIENT_)?ERROR.*\r\nVALUE session 0 1\r\nx\r\nEND\r\n$/,
      );
    }
  },
);

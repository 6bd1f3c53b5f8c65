// Compares the shared port of `--members` with a standalone node, over connections that are on
// different members.
import { expect, it, onTestFinished } from "vitest";
import { CommandTable } from "../../../src/engine/command-table.ts";
import { allCommands } from "../../../src/server/all-commands.ts";
import { breadth } from "../../breadth.ts";
import { type Decoded, decodeReply } from "../../unit/store/decode-reply.ts";
import { RawClient } from "../differential/raw-client.ts";
import { testDirectory } from "../helpers/certificates.ts";
import type { RunningNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import {
  clientOf,
  KEYS,
  memberPortsOf,
  membersOf,
  startMachine,
  untilReady,
  writeKeys,
} from "./machine.ts";

async function open(port: number) {
  const raw = await RawClient.connect({ host: "127.0.0.1", port });
  onTestFinished(() => raw.close());
  const ask = async (command: string) => decodeReply((await raw.send([command.split(" ")]))[0]!);
  const id = Number(await ask("CLIENT ID"));
  return Object.assign(ask, { raw, id, member: Math.floor(id / 10 ** 12) });
}

type Client = Awaited<ReturnType<typeof open>>;

/** Opens a connection to the shared port that lands on a member, if the server has members. */
async function openAt(server: RunningNode, member: number): Promise<Client> {
  for (;;) {
    const client = await open(server.port);
    if (client.member === member || !server.stdout.includes(" members on ")) return client;
    await client("QUIT");
  }
}

/** `here` sends the command under test, and `there` is on another member. */
interface Scene {
  readonly here: Client;
  readonly there: Client;
  openThere(): Promise<Client>;
}

async function sceneOf(...flags: string[]) {
  const server = await startMachine(["--maxmemory", "64mb", ...flags]);
  await untilReady(server);
  const openThere = () => openAt(server, 1);
  return { server, here: await openAt(server, 0), there: await openThere(), openThere };
}

/** Returns an INFO text that covers all members. INFO omits a member that is busy for a second. */
async function completeInfo(client: Client, section: string): Promise<string> {
  let text = "";
  await until(async () => {
    text = String(await client(`INFO ${section}`));
    return !text.includes("not_counted:");
  });
  return text;
}

const fieldsOf = async (client: Client, pattern: RegExp) =>
  (await completeInfo(client, "everything")).match(pattern)?.sort();
const rowsOf = (reply: Decoded) => reply as Decoded[][];

/** Returns a scenario in which `there` prepares, and `here` then sends commands. */
const after =
  (
    prepare: readonly string[],
    commands: readonly string[],
    view = (reply: Decoded): unknown => reply,
  ) =>
  async ({ here, there }: Scene) => {
    for (const command of prepare) await there(command);
    const replies: unknown[] = [];
    for (const command of commands) replies.push(view(await here(command)));
    return replies;
  };

const has = (text: string) => (reply: Decoded) => String(reply).includes(text);
const SLOW = [
  "SLOWLOG RESET",
  "CONFIG SET slowlog-log-slower-than 0",
  "ECHO slow",
  "CONFIG SET slowlog-log-slower-than -1",
];
const LARGE = ["CONFIG SET commandlog-request-larger-than 500", `ECHO ${"x".repeat(600)}`];
const SPIKE = [
  "CONFIG SET latency-monitor-threshold 5",
  "DEBUG SLEEP 0.01",
  "CONFIG SET latency-monitor-threshold 0",
];

/** A scenario for each row with a scope. Both servers must give the same result. */
const SCENARIOS: Record<string, (scene: Scene) => Promise<unknown>> = {
  async info({ here, there }) {
    await here("CONFIG RESETSTAT");
    for (const key of KEYS.slice(0, 20)) await there(`HGET ${key} n`);
    await there("NOSUCH");
    const pattern =
      /^(maxmemory\w*:.*|db0:keys=\d+|keyspace_hits.*|cmdstat_hget:calls=\d+|errorstat_.*)/gm;
    const identity = /^(run_id|process_id|tcp_port|master_replid):.*/gm;
    expect(await fieldsOf(here, identity)).toEqual(await fieldsOf(there, identity));
    return fieldsOf(here, pattern);
  },
  async "client|kill"({ here, openThere }) {
    const [one, other, self] = [await openThere(), await openThere(), await openThere()];
    const address = / addr=(\S+)/.exec(String(await other("CLIENT INFO")))![1];
    const replies = [
      await here(`CLIENT KILL ID ${one.id}`),
      await here(`CLIENT KILL ${address}`),
      await here("CLIENT KILL nobody:1"),
      await self(`CLIENT KILL ID ${self.id} SKIPME no`),
    ];
    for (const client of [one, other, self]) await expect(client("PING")).rejects.toThrow("closed");
    return replies;
  },
  "client|list": after(
    ["CLIENT SETNAME far"],
    ["CLIENT LIST", "CLIENT LIST NAME near"],
    has("=far"),
  ),
  async "client|pause"({ here, there }) {
    await here("CLIENT PAUSE 600000 WRITE");
    const written = there("HSET key:0 paused 1");
    await expect.poll(() => here("INFO clients")).toContain("blocked_clients:1");
    return [await here("HGET key:0 paused"), await here("CLIENT UNPAUSE"), await written];
  },
  "client|unpause": after(["CLIENT PAUSE 600000 WRITE", "CLIENT UNPAUSE"], ["DEL none"]),
  async "client|unblock"({ here, there }) {
    const popped = there("BLPOP none 0");
    await expect.poll(() => here(`CLIENT UNBLOCK ${there.id} ERROR`)).toBe(1);
    return popped;
  },
  async "client|tracking"({ here, there, openThere }) {
    const target = await openThere();
    await target("SUBSCRIBE __redis__:invalidate");
    const replies = [
      await here(`CLIENT TRACKING ON REDIRECT ${target.id + 1000}`),
      await here(`CLIENT TRACKING ON REDIRECT ${target.id}`),
      await here("HGET key:1 cached"),
      await there("HINCRBY key:1 cached 1"),
      await target.raw.receive(1),
      await target("QUIT"),
    ];
    const afterChange = async () => {
      await here("HGET key:1 other");
      await there("HINCRBY key:1 other 1");
      return String(await here("CLIENT TRACKINGINFO"));
    };
    // In RESP3, the broken redirection would also send a push.
    const isResp3 = (await here.raw.send([["GET", "none"]]))[0] === "_\r\n";
    await here("HELLO 2");
    await expect.poll(afterChange).toContain("broken_redirect");
    await here("CLIENT TRACKING OFF");
    if (isResp3) await here("HELLO 3");
    return replies;
  },
  async monitor({ here, openThere }) {
    const monitor = await openThere();
    await monitor("MONITOR");
    for (const key of KEYS.slice(0, 6)) await here(`HLEN ${key}`);
    const lines = await monitor.raw.receive(6);
    monitor.raw.close();
    return lines.map((line) => line.split("] ")[1]);
  },
  "slowlog|get": after(SLOW, ["SLOWLOG GET", "SLOWLOG GET 0"], has("ECHO,slow")),
  "slowlog|len": after(SLOW, ["SLOWLOG LEN"], (length) => Number(length) > 0),
  "slowlog|reset": after(SLOW, ["SLOWLOG RESET", "SLOWLOG GET", "SLOWLOG GET x"]),
  "commandlog|get": after(LARGE, ["COMMANDLOG GET -1 large-request"], (reply) =>
    rowsOf(reply).map(([id, , , words]) => [id, words]),
  ),
  "commandlog|len": after(LARGE, ["COMMANDLOG LEN large-request"]),
  "commandlog|reset": after(LARGE, [
    "COMMANDLOG RESET large-request",
    "COMMANDLOG LEN large-request",
  ]),
  "latency|latest": after(SPIKE, ["LATENCY LATEST"], (reply) =>
    rowsOf(reply).map(([name]) => name),
  ),
  "latency|history": after(SPIKE, ["LATENCY HISTORY command"], (reply) => rowsOf(reply)[0]?.length),
  "latency|reset": after(SPIKE, ["LATENCY RESET command", "LATENCY GRAPH command"]),
  "latency|doctor": after(SPIKE, ["LATENCY DOCTOR"], has("latency spikes")),
  "latency|graph": after(SPIKE, ["LATENCY GRAPH command"], has("all time high")),
  async "latency|histogram"({ here, there }) {
    await here("CONFIG RESETSTAT");
    for (const client of [here, there, there]) await client("LOLWUT");
    return String(await here("LATENCY HISTOGRAM lolwut")).replace(/usec,.*,/, "");
  },
  "acl|log": after(["AUTH nobody wrong"], ["ACL LOG", "ACL LOG RESET", "ACL LOG"], has("nobody")),
  async "config|resetstat"({ here, there }) {
    await there("NOSUCH");
    return [await here("CONFIG RESETSTAT"), await completeInfo(here, "errorstats")];
  },
  "memory|stats": after([], ["MEMORY STATS"], (reply) => /keys.count,\d+/.exec(String(reply))![0]),
  "memory|purge": after([], ["MEMORY PURGE"]),
  "memory|doctor": after([], ["MEMORY DOCTOR"], has("nothing to do")),
  "memory|malloc-stats": after([], ["MEMORY MALLOC-STATS"], has("usedBytes")),
  debug: after([], ["DEBUG SET-ACTIVE-EXPIRE 1", "DEBUG SET-ACTIVE-EXPIRE 2"]),
  bgrewriteaof: after([], ["BGREWRITEAOF"]),
  async "ft.cursor"({ here, there }) {
    const [, id] = rowsOf(await there("FT.AGGREGATE index * SORTBY 1 @n WITHCURSOR COUNT 2"));
    const [page, next] = rowsOf(await here(`FT.CURSOR READ index ${id}`));
    return [
      page,
      next === id,
      await here(`FT.CURSOR DEL index ${id}`),
      await here(`FT.CURSOR DEL index ${id}`),
    ];
  },
};

/** Runs server commands between the other commands of a transaction. */
async function inTransaction({ here, there, openThere }: Scene) {
  const [victim, self] = [await openThere(), await openThere()];
  const commands = [
    ...["MULTI", "SET queued 1", `CLIENT KILL ID ${victim.id}`, "SLOWLOG RESET", "SLOWLOG GET x"],
    ...["DEL queued", "CONFIG SET timeout 0", "CLIENT PAUSE 600000 WRITE", "PING", "EXEC"],
  ];
  const send = ({ raw }: Client, lines: string[]) => raw.send(lines.map((line) => line.split(" ")));
  return [
    await send(here, commands),
    await fieldsOf(there, /paused_actions:\w+/g),
    await send(self, ["MULTI", "CLIENT UNPAUSE", `CLIENT KILL ID ${self.id} SKIPME no`, "EXEC"]),
    await fieldsOf(here, /paused_actions:\w+/g),
  ];
}

/** The commands that describe or change the topology, end or convert the connection, or vary by design. */
const NOT_COMPARED =
  /^(cluster|asking|readonly|readwrite|sentinel|failover|ringlet|role|shutdown|quit|reset|multi|p?sync|replconf|hello|time|lastsave|randomkey|pfselftest|acl\|genpass|client\|(id|info|getname))\b/;

const KEYLESS = [...new CommandTable(allCommands.keyspace, allCommands.session).allRows()].filter(
  ({ facts, findKeys }) => facts.keys.first === 0 && findKeys === undefined,
);

it.each(breadth([""], ["", "all"]))(
  "answers like a standalone node (strict databases: '%s')",
  async (strict) => {
    const [standalone, machine] = await Promise.all([
      // Shards imply --answer-as any, which adds SENTINEL to the list of commands.
      sceneOf(...(strict ? ["--answer-as", "any"] : [])),
      sceneOf("--members", "2", ...(strict ? ["--strict", strict] : [])),
    ]);
    for (const { there } of [standalone, machine]) {
      await there("FT.CREATE index SCHEMA n NUMERIC SORTABLE");
      await there.raw.send([
        ...KEYS.map((key, n) => ["HSET", key, "n", `${n}`]),
        ["FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function() return 1 end)"],
      ]);
    }
    const scoped = KEYLESS.filter(({ facts }) => facts.scope).map(({ fullName }) => fullName);
    expect(Object.keys(SCENARIOS).sort()).toEqual(scoped.sort());
    for (const protocol of [2, 3]) {
      for (const { here } of [standalone, machine]) await here(`HELLO ${protocol}`);
      for (const [name, scenario] of Object.entries(SCENARIOS)) {
        expect.soft(await scenario(machine), name).toEqual(await scenario(standalone));
      }
    }
    expect(await inTransaction(machine)).toEqual(await inTransaction(standalone));
    // Every other command that needs no argument must have the same reply at any member.
    const plain = KEYLESS.filter(
      ({ facts, fullName }) => !facts.scope && !NOT_COMPARED.test(fullName),
    );
    for (const { fullName, facts } of plain.sort((a, b) => Number(a.write) - Number(b.write))) {
      const words = fullName.split("|");
      if (Math.abs(facts.arity) !== words.length) continue;
      for (const client of ["here", "there"] as const) {
        const replyOf = (scene: Scene) => scene[client].raw.send([words]);
        expect.soft(await replyOf(machine), fullName).toEqual(await replyOf(standalone));
      }
    }
  },
);

it("reports a member that does not answer, and pauses and monitors it after its restart", async () => {
  const { server, here, openThere } = await sceneOf("--members", "2");
  const ownPort = await open(memberPortsOf(server)[0]!);
  expect(await ownPort("INFO memory")).toContain(`\nmaxmemory:${2 ** 25}\r`);
  const monitor = await openAt(server, 0);
  await monitor("MONITOR");
  await here("CONFIG SET request-timeout-ms 500");

  const pid = membersOf(server)[1]!;
  process.kill(pid, "SIGSTOP");
  try {
    for (const command of [
      "CLIENT PAUSE 600000 WRITE",
      "CLIENT LIST",
      "MONITOR",
      "CONFIG SET timeout 0",
    ]) {
      expect(await here(command)).toEqual({
        error: expect.stringMatching(/^ERR member 1 .* did not answer/),
      });
    }
    for (const command of ["MULTI", "CONFIG SET timeout 0", "PING"]) await here(command);
    expect(await here("EXEC")).toEqual([{ error: expect.stringContaining("member 1") }, "PONG"]);
    expect(await here("INFO")).toContain("local_members_not_counted:1");
  } finally {
    process.kill(pid, "SIGKILL");
  }
  await expect.poll(() => here("INFO clients")).not.toContain("not_counted");
  await untilReady(server);
  expect(await (await openThere())("INFO clients stats")).toContain("paused_actions:write");
  while (!(await monitor.raw.receive(1))[0]!.includes('"stats"'));
});

it("counts each key once while a member joins", async () => {
  const data = ["--data", testDirectory()];
  const first = await startMachine(["--members", "1", ...data]);
  await writeKeys(clientOf(first));
  await first.stop();
  const server = await startMachine(["--members", "2", ...data]);
  const client = clientOf(server);
  const ownPort = await open(memberPortsOf(server)[0]!);
  const counts = new Set<number>();
  const countAndGetStored = async () => {
    counts.add(await client.dbsize()).add((await client.keys("*")).length);
    return ownPort("INFO keyspace");
  };
  await expect.poll(countAndGetStored).not.toContain(`keys=${KEYS.length}`);
  expect([...counts]).toEqual([KEYS.length]);
});

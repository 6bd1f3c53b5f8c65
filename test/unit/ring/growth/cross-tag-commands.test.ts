// Tests the count of atomic commands whose keys span hash tags, and --require-hash-tags.
import { expect, it } from "vitest";
import { found } from "../../../../src/commands/generated/commands.ts";
import { effectText, type GrowthReport } from "../../../../src/ring/growth/growth-report.ts";
import { breadth } from "../../../breadth.ts";
import { multiKeyDifferences } from "../../../reference/multi-key-commands.ts";
import { type Connection, QUORUM, SIX, SimulatedRing, THREE } from "../simulated-ring.ts";

const CROSSSLOT = { error: expect.stringMatching(/^CROSSSLOT .*require-hash-tags is on/) };

/** The SHA-1 of the script "return 1". */
const SHA = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
const LIBRARY =
  "#!lua name=lib\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}";

/** Commands on the keys A and B, each with the name under which it is counted, if it is counted. */
const CASES: readonly (readonly [counted: string | undefined, ...lines: string[]])[] = [
  ["lmove", "LMOVE A B LEFT RIGHT"],
  ["rpoplpush", "RPOPLPUSH A B"],
  ["blmove", "BLMOVE A B LEFT RIGHT 0.01"],
  ["brpoplpush", "BRPOPLPUSH A B 0.01"],
  ["rename", "RENAME A B"],
  ["renamenx", "RENAMENX A B"],
  ["copy", "COPY A B"],
  ["smove", "SMOVE A B x"],
  ["msetnx", "MSETNX A 1 B 2"],
  ["msetex", "MSETEX 2 A 1 B 2 EX 10"],
  ["bitop", "BITOP NOT A B"],
  ["pfmerge", "PFMERGE A B"],
  ["sinterstore", "SINTERSTORE A B"],
  ["sunionstore", "SUNIONSTORE A B"],
  ["sdiffstore", "SDIFFSTORE A B"],
  ["zinterstore", "ZINTERSTORE A 1 B"],
  ["zunionstore", "ZUNIONSTORE A 1 B"],
  ["zdiffstore", "ZDIFFSTORE A 1 B"],
  ["zrangestore", "ZRANGESTORE A B 0 -1"],
  ["geosearchstore", "GEOSEARCHSTORE A B FROMLONLAT 0 0 BYRADIUS 1 km"],
  ["georadiusbymember", "GEORADIUSBYMEMBER A x 1 km STORE B"],
  ["georadius", "GEORADIUS A 0 0 1 km STORE B"],
  ["sort", "SORT A STORE B"],
  ["sort", "SORT A BY B* STORE A"],
  ["eval", "EVAL|return 1|2|A|B"],
  ["eval_ro", "EVAL_RO|return 1|2|A|B"],
  ["evalsha", `EVALSHA ${SHA} 2 A B`],
  ["evalsha_ro", `EVALSHA_RO ${SHA} 2 A B`],
  ["fcall", "FCALL f 2 A B"],
  ["fcall_ro", "FCALL_RO f 2 A B"],
  ["watch", "WATCH A B", "UNWATCH"],
  ["watch", "WATCH A", "WATCH B", "UNWATCH"],
  ["multi", "MULTI", "INCR A", "INCR B", "INCR B", "EXEC"],
  ["multi", "MULTI", "MGET A B", "EXEC"],
  ["multi", "MULTI", "SORT A BY B*", "EXEC"],
  ["multi", "WATCH A", "MULTI", "PING", "GET B", "EXEC"],
  [undefined, "MSET A 1 B 2", "MGET A B", "EXISTS A B", "DEL A B", "UNLINK A B", "TOUCH A B"],
  [
    undefined,
    "JSON.MSET A $ 1 B $ 2",
    "JSON.MGET A B $",
    "MDUMP A B",
    "MEXPORT A B",
    "MDIGEST A B",
  ],
  [undefined, "SINTER A B", "SDIFF A B", "SINTERCARD 2 A B", "LCS A B"],
  [undefined, "ZUNION 2 A B", "ZINTER 2 A B", "ZDIFF 2 A B", "ZINTERCARD 2 A B"],
  [undefined, "SUNION A B", "PFCOUNT A B", "SORT A BY B*", "XREAD STREAMS A B 0 0"],
  [undefined, "LMPOP 2 A B LEFT", "BLPOP A B 0.01", "BRPOP A B 0.01", "BLMPOP 0.01 2 A B LEFT"],
  [undefined, "ZMPOP 2 A B MIN", "BZPOPMIN A B 0.01", "BZPOPMAX A B 0.01", "BZMPOP 0.01 2 A B MIN"],
  [undefined, "XREADGROUP GROUP g c STREAMS A B > >"],
  [undefined, "LMOVE A A LEFT RIGHT", "EVAL|return 1|1|A|B", "EVAL|return 1|0"],
  [undefined, "WATCH A", "UNWATCH", "MULTI", "GET B", "EXEC", "MULTI", "GET A", "EXEC"],
];

async function start(...options: Parameters<typeof SimulatedRing.start>) {
  const ring = await SimulatedRing.start(...options);
  const client = await ring.connect(ring.nodes[0]!);
  await client.run("SCRIPT|LOAD|return 1", `FUNCTION|LOAD|${LIBRARY}`);
  return { ring, client };
}

const reportOf = async (client: Connection): Promise<GrowthReport> =>
  JSON.parse(String(await client.run("RINGLET GROWTH")));

/** Ways to send the commands of a case. Each returns their replies. */
const ROUTES = {
  "one at a time": async (client: Connection, lines: readonly string[]) => {
    const replies = [];
    for (const line of lines) replies.push(await client.run(line));
    return replies;
  },
  "among kernel commands": pipelineWith("INCR n"),
  "among host commands": pipelineWith("JSON.SET doc $ 1"),
};

/** Sends the commands in a pipeline, between two other commands that must succeed. */
function pipelineWith(other: string) {
  return async (client: Connection, lines: readonly string[]) => {
    const all = [other, ...lines, other];
    client.send(...all);
    const replies = [];
    for (const _ of all) replies.push(await client.read());
    expect(JSON.stringify([replies.shift(), replies.pop()])).not.toContain("error");
    return replies;
  };
}

type Route = (typeof ROUTES)[keyof typeof ROUTES];

/** Runs commands on two keys. Returns their replies as JSON, and the counts that they cause. */
async function outcomeOf(
  client: Connection,
  route: Route,
  lines: readonly string[],
  [a, b]: readonly [string, string],
) {
  await client.run("FLUSHALL", "CONFIG RESETSTAT");
  const named = lines.map((line) => line.replace(/\bA\b/g, a).replace(/\bB\b/g, b));
  const replies = JSON.stringify(await route(client, named));
  return { replies, counts: (await reportOf(client)).commands };
}

it("the cases cover every command that can have several keys", () => {
  const names = CASES.flatMap(([, ...lines]) => lines.map((line) => line.split(/[ |]/)[0]));
  const missing = found.filter(
    ({ name, keys, findKeys }) =>
      (keys.first !== keys.last || findKeys !== undefined) && !names.includes(name.toUpperCase()),
  );
  expect(missing.map(({ name }) => name)).toEqual([]);
});

it("six members refuse the counted commands if their keys have different owners, and no others", async () => {
  const { ring, client } = await start([...SIX], QUORUM);
  const isHeld = (key: string) => ring.nodes[0]!.served!.node.ring!.holds(Buffer.from(key));
  const keys = Array.from({ length: 20 }, (_, i) => `{k${i}}`);
  const apart = [keys.find(isHeld)!, keys.find((key) => !isHeld(key))!] as const;
  for (const [name, ...lines] of CASES) {
    const { counts, replies } = await outcomeOf(client, ROUTES["one at a time"], lines, apart);
    expect(counts, lines.join()).toEqual(name === undefined ? {} : { [name]: 1 });
    expect(replies.includes("common hash tag"), lines.join()).toBe(name !== undefined);
  }
});

/** Each route gets all cases once. With further settings, it gets these. */
const SOME_CASES = CASES.filter((_, i) => breadth(i % 4 === 0, true));

it.each([
  ["one at a time", QUORUM, CASES],
  ["among kernel commands", QUORUM, CASES],
  ["among host commands", QUORUM, CASES],
  ["among kernel commands", { ...QUORUM, pipelineOrder: "key" }, SOME_CASES],
  ["among host commands", {}, SOME_CASES],
] as const)(
  "three members count and refuse commands sent %s, with %j",
  async (way, settings, cases) => {
    const { client } = await start(THREE, settings);
    const route = ROUTES[way];
    for (const requires of ["no", "yes"]) {
      await client.run(`CONFIG SET require-hash-tags ${requires}`);
      for (const [name, ...lines] of cases) {
        const label = `${lines.join(", ")} with require-hash-tags ${requires}`;
        const apart = await outcomeOf(client, route, lines, ["{a}", "{b}"]);
        expect(apart.counts, label).toEqual(name === undefined ? {} : { [name]: 1 });
        expect(apart.replies.includes("CROSSSLOT"), label).toBe(requires === "yes" && !!name);
        if (requires === "no" || name === undefined) continue;
        const tagged = await outcomeOf(client, route, lines, ["x{t}:a", "{t}:b"]);
        expect(tagged.counts, label).toEqual({});
        expect(tagged.replies, label).not.toContain("CROSSSLOT");
      }
    }
  },
);

it("the report adds up the counts of all members, and names the members that are down", async () => {
  const { ring, client } = await start(THREE, QUORUM);
  const other = await ring.connect(ring.nodes[1]!);
  await client.run("LMOVE a b LEFT LEFT", "RENAME a b");
  await other.run("LMOVE a b LEFT LEFT", "RPOPLPUSH a{} b{}");
  ring.nodes[2]!.crash("process");
  await ring.settle();
  expect(await reportOf(client)).toMatchObject({
    commands: { lmove: 2, rename: 1, rpoplpush: 1 },
    members: 2,
    unanswered: [`${ring.nodes[2]!.host}:8101`],
  });
  expect(await client.run("INFO ring")).toContain("cross_tag_commands:2\r\n");
});

it("a pipelined LMOVE that the executor returns unrun is counted once", async () => {
  const { ring } = await start(THREE, QUORUM);
  const client = await ring.connect(ring.executorFirst("a")[1]);
  await client.run(`RPUSH a ${"x".repeat(30_000)}`);
  const lines = Array.from({ length: 40 }, (_, i) => `RPOPLPUSH ${i % 2 === 0 ? "a b" : "b a"}`);
  client.send(...lines);
  for (const _ of lines) expect(await client.read()).toHaveLength(30_000);
  expect((await reportOf(client)).commands).toEqual({ rpoplpush: 40 });
});

it("require-hash-tags applies to all members, and refuses only one command of a pipeline", async () => {
  const { ring, client } = await start(THREE, QUORUM);
  await client.run("CONFIG SET require-hash-tags yes");
  const other = await ring.connect(ring.nodes[2]!);
  other.send("RPUSH {q}a 1 2", "RPOPLPUSH {q}a b", "RPOPLPUSH {q}a {q}b", "EXISTS b");
  const replies = [await other.read(), await other.read(), await other.read(), await other.read()];
  expect(replies).toEqual([2, CROSSSLOT, "2", 0]);
  expect(await other.run("MULTI", "SET a 1", "SET b 1")).toEqual(CROSSSLOT);
  expect(await other.run("EXEC")).toEqual({ error: expect.stringMatching(/^EXECABORT/) });
  expect(await other.run("EXISTS a b")).toBe(0);
});

it("a transaction is refused if it needs a member that holds all keys, but not if it is split", async () => {
  const { client } = await start(THREE, { requireHashTags: true, splitTransactions: true });
  expect(await client.run("MULTI", "INCR a", "INCR b", "EXEC")).toEqual([1, 1]);
  for (const line of ["DEL a b", "FLUSHDB", "EVAL|return 1|0"]) {
    expect(await client.run("MULTI", line), line).toEqual(CROSSSLOT);
    await client.run("DISCARD");
  }
  expect(await client.run("WATCH a", "MULTI", "INCR b")).toEqual(CROSSSLOT);
});

it("a script at DC_ONE that uses undeclared keys of another hash tag is counted and refused", async () => {
  const { client } = await start(THREE);
  const script = "EVAL|redis.call('INCR', ARGV[1]) return redis.call('INCR', ARGV[1])|1|{q}a";
  expect(await client.run(`${script}|{q}b`, `${script}|other`)).toBe(2);
  expect((await reportOf(client)).commands).toEqual({ "redis.call": 1 });
  await client.run("CONFIG SET require-hash-tags yes");
  expect(await client.run(`${script}|{q}b`)).toBe(4);
  expect(await client.run(`${script}|other`)).toEqual(CROSSSLOT);
  expect(await client.run("GET other")).toBe("2");
});

it("in a ring without a hash tag, the error and the report also name --hash-tag", async () => {
  const { client } = await start(THREE, { requireHashTags: true }, { cluster: {} });
  expect(await client.run("RPOPLPUSH {q}a {q}b")).toEqual({
    error: expect.stringMatching(/^CROSSSLOT .*--hash-tag \{\}/),
  });
  expect(await client.run("RPOPLPUSH a a")).toBeNull();
  await client.run("CONFIG SET require-hash-tags no");
  expect(effectText(await reportOf(client))).toContain("Start all members with --hash-tag {}");
});

it("commands on keys in different partitions follow the table of all routers", async () => {
  const { ring, client } = await start(SIX, QUORUM);
  const positionInRack = (key: string) => ring.nodes.indexOf(ring.executorFirst(key)[0]) % 2;
  const other = Array.from({ length: 100 }, (_, at) => `${at}:key`).find(
    (key) => positionInRack(key) !== positionInRack("a"),
  )!;
  const errorOf = async (words: string[]) =>
    ((await client.run(`DEL a ${other}`, words.join(" "))) as { error?: string } | null)?.error;
  expect(await multiKeyDifferences("ring", { A: "a", B: other }, errorOf)).toEqual([]);
});

// Valkey's libraries get the replies that they expect in every mode, and other clients keep theirs.
import { once } from "node:events";
import { connect } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { useMode } from "../helpers/modes.ts";
import { until } from "../helpers/until.ts";

const END = "$5\r\n<end>\r\n";

const encoded = (line: string): string => {
  const words = line.split(" ");
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
};

/** Connects as a library. The result sends commands in one write, and resolves to the raw replies. */
async function connectAs(port: number, library: string, protocol = 3) {
  const socket = connect(port, "127.0.0.1").setEncoding("latin1");
  onTestFinished(() => void socket.destroy());
  const send = async (...lines: string[]) => {
    let text = "";
    socket.write([...lines, "ECHO <end>"].map(encoded).join(""));
    while (!text.endsWith(END)) text += (await once(socket, "data"))[0];
    return text.slice(0, -END.length);
  };
  await send(`HELLO ${protocol}`, `CLIENT SETINFO LIB-NAME ${library}`);
  return send;
}

const QUERIES = [
  "FT.SEARCH shop * ALLSHARDS CONSISTENT",
  "FT.AGGREGATE shop * LOAD 1 @price SOMESHARDS INCONSISTENT",
];
const JSON_COMMANDS = ["JSON.TYPE doc $", "JSON.NUMINCRBY doc $[0] 0", "JSON.NUMMULTBY doc [0] 1"];

describe.each([
  ["standalone", {}],
  ["strict", {}],
  ["ring", { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" }],
  ...breadth(
    [],
    [["ring", {}] as const, ["strict", { strictShards: true, hash: "slot" }] as const],
  ),
] as const)("%s %j", (mode, options) => {
  const client = useMode(mode, options);
  const as = (library: string, protocol?: number) =>
    connectAs(client(1).options.port!, library, protocol);

  it("sends search and JSON replies to GLIDE in RESP2", async () => {
    const [glide, resp2, other] = [await as("GlideJS"), await as("other", 2), await as("other")];
    const create = "FT.CREATE shop PREFIX 1 item: NOSTOPWORDS WITHOFFSETS SCHEMA";
    expect(await glide(`${create} name TEXT NOSUFFIXTRIE tag TAG price NUMERIC`)).toBe("+OK\r\n");
    await glide("HSET item:1 price 3 name the", "JSON.SET doc $ [1]");
    await expect.poll(() => glide("FT.SEARCH shop the NOCONTENT")).toContain("item:1");
    for (const command of [...QUERIES, ...JSON_COMMANDS]) {
      expect(await glide(command), command).toBe(await resp2(command));
      expect(await other(command), command).not.toBe(await resp2(command));
    }
    expect(await glide("FT.INFO shop LOCAL ALLSHARDS CONSISTENT")).toMatch(/^\*\d+\r\n/);
    expect(await other("FT.INFO shop cluster")).toMatch(/^%\d+\r\n/);
    expect(await other("FT.INFO shop other")).toContain("wrong number of arguments");

    const hash = await other("HGETALL item:1");
    expect(await glide("HGETALL item:1", ...JSON_COMMANDS, "HGETALL item:1")).toBe(
      hash + (await resp2(...JSON_COMMANDS)) + hash,
    );
    const transaction = ["MULTI", ...JSON_COMMANDS, "EXEC"];
    expect(await glide(...transaction)).toBe(await resp2(...transaction));
    expect(await glide("MULTI", "HGETALL item:1", "EXEC")).toContain(hash);
  });

  it("recognizes GLIDE under another name, and no other library", async () => {
    for (const [name, version, reply] of [
      ["shop", "unknown", "*"],
      ["shop-glide", "2.5.3", "*"],
      ["shop", "2.5.3", "~"],
      ["jedis", "unknown", "~"],
      ["node-redis(glide)", "5.0.0", "~"],
    ] as const) {
      const send = await as(name);
      await send(`CLIENT SETINFO LIB-VER ${version}`);
      expect((await send("FT._LIST"))[0], `${name} ${version}`).toBe(reply);
    }
  });

  it("sends pushes to GLIDE in RESP3, also those that such a command causes", async () => {
    const glide = await as("GlideJS");
    await glide("JSON.SET count $ 1", "CLIENT TRACKING ON");
    await glide("JSON.GET count");
    let output = await glide("JSON.NUMINCRBY count $ 1");
    await until(async () => (output += await glide()).includes("invalidate"));
    expect(output).toMatch(/>2\r\n\$10\r\ninvalidate/);
  });

  it("has the errors, the version and the syntax of Valkey only for its libraries", async () => {
    const [valkey, other] = [await as("valkey-py", 2), await as("redis-py", 2)];
    const missing = ["FT.INFO none", "FT.DROPINDEX none", "FT.SEARCH none *"];
    const error = "-Unknown index name: none not found in database 0";
    expect(await valkey(...missing)).toBe(`${error}\r\n${error}\r\n${error}: no such index\r\n`);
    expect(await other(...missing)).toBe(
      "-Unknown index name\r\n-Unknown index name\r\n-none: no such index\r\n",
    );
    expect(await valkey("INFO server")).toContain("valkey_version:9.1.0");
    expect(await other("INFO server")).not.toContain("valkey_version");
    expect(await valkey("JSON.SET flag $ true", "JSON.TOGGLE flag")).toContain("false");
    expect(await other("JSON.TOGGLE flag")).toContain("wrong number of arguments");
    expect(await other("FT.CREATE stems MINSTEMSIZE 4 SCHEMA a TEXT")).toContain(
      "MINSTEMSIZE is not supported",
    );
  });
});

// Tests that the shell commands in the README and the docs work as described.
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { blocksOf, PageShell } from "../helpers/page-shell.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";

/** Starts a ring with `ringlet dev` on the ports of the page, and lets `ringlet status` and `ring` ask it. */
async function startDev(shell: PageShell): Promise<void> {
  const output = await shell.startDev("--strict no --port $PORT");
  shell.set("RINGLET_STATS", /http:\/\/(127\.0\.0\.1:\d+)/.exec(output())![1]!);
}

it("README.md: a node answers ringlet cli", async () => {
  const shell = new PageShell();
  shell.set("CLI_FLAGS", `-p ${await shell.port(8102)}`);
  await shell.start("npx ringlet serve --listen 127.0.0.1:8102");
  await shell.listens(8102);
  const [command] = /^npx ringlet cli .*/m.exec(blocksOf("README.md", "Ringlet")[0]!.text)!;
  expect(await shell.run(command)).toBe("PONG\n");
});

it.for([
  ["README.md", "Ringlet"],
  ["README.md", "Import only the codec"],
  ["docs/library/codec.md", "The codec"],
  ["docs/library/codec.md", "Parsing a stream"],
  ["docs/library/codec.md", "Encrypting chunks in a Worker"],
  ["docs/library/capabilities.md", "Capabilities"],
  ["docs/library/collections.md", "Replicated collections"],
  ["docs/cluster/gossip.md", "Gossip and failure detection"],
] as const)("%s: the program below '%s' prints its comments", async ([page, heading]) => {
  const shell = new PageShell();
  const { text } = blocksOf(page, heading).find(({ language }) => language === "js")!;
  const comments = [...text.matchAll(/^console\.log.*; \/\/ (.*)$/gm)].map(([, line]) => line);
  // The members of a cluster warn on standard error when one of them stops.
  const printed = await shell.program(text, "console.error = () => {};");
  expect(printed.trimEnd().split("\n")).toEqual(comments);
});

it("docs/library/codec.md: the proxy forwards commands and replies, and logs keys and errors", async () => {
  const shell = new PageShell();
  const [proxyPort, serverPort] = [await shell.port(8100), await shell.port(8102)];
  const { text } = blocksOf("docs/library/codec.md", "Writing a proxy")[0]!;
  const program = text.replace(
    /\b810[02]\b/g,
    (port) => `${port === "8100" ? proxyPort : serverPort}`,
  );
  writeFileSync(join(shell.folder, "proxy.mjs"), program);
  await shell.start("npx ringlet serve --listen 127.0.0.1:8102");
  const log = await shell.start("node proxy.mjs");
  for (const port of [8102, 8100]) await shell.listens(port);

  // The value spans several chunks in both directions.
  const value = "*1\r\n$4\r\nPING\r\n".repeat(20_000);
  const bulk = `$${value.length}\r\n${value}\r\n`;
  const client = connect(proxyPort, "127.0.0.1");
  onTestFinished(() => void client.destroy());
  client.write(`*3\r\n$3\r\nSET\r\n$1\r\na\r\n${bulk}GET a\r\nDEL a b\r\nNEW\r\nQUIT\r\n`);
  const error = "-ERR unknown command 'NEW', with args beginning with:";
  expect(await textOf(client)).toBe(`+OK\r\n${bulk}:1\r\n${error} \r\n+OK\r\n`);
  await expect
    .poll(() => log().trimEnd().split("\n").sort())
    .toEqual([
      error,
      "DEL [ 'a', 'b' ]",
      "GET [ 'a' ]",
      "NEW is unknown",
      "QUIT []",
      "SET [ 'a' ]",
    ]);
});

it("docs/operations/bucket.md: the second run of a program continues from its bucket", async () => {
  const shell = new PageShell();
  const { text } = blocksOf("docs/operations/bucket.md", "A first home")[0]!;
  for (const runs of ["1", "2"]) expect((await shell.program(text)).split("\n")).toContain(runs);
});

it("docs/operations/bucket-backup.md: data is restored, and moves into a home and back", async () => {
  const shell = new PageShell();
  const block = (heading: string) => blocksOf("docs/operations/bucket-backup.md", heading)[0]!.text;
  const urlOf = (name: string) => pathToFileURL(join(shell.folder, name)).href;
  await shell.program(blocksOf("docs/operations/bucket.md", "A first home")[0]!.text);
  shell.set("BUCKET", urlOf("bucket"));
  shell.set("NEW_BUCKET", urlOf("restored"));
  const restored = await shell.run(`set -e\n${block("Restore")}`);
  expect(restored.match(/^Restored 1 key /gm)).toHaveLength(2);
  shell.set("BUCKET", urlOf("moved"));
  const moves = `set -e\nmv latest.rdb dump.rdb\n${block("Move data into a home and back")}`;
  expect(await shell.run(moves)).toMatch(/^Restored 1 key .* to back\.rdb/m);
});

it("docs/cluster/ring.md: Try it on one machine", async () => {
  const shell = new PageShell();
  shell.set("PORT", String(await shell.port(8102)));
  await startDev(shell);
  const [session] = blocksOf("docs/cluster/ring.md", "Try it on one machine");
  expect(await shell.session(session!.text)).toBe(session!.text);
});

it("docs/cluster/ring.md: three members that are set up by hand find each other", async (context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const [setUp, status] = blocksOf("docs/cluster/ring.md", "Assigning racks and tokens yourself");
  const log = await shell.start(setUp!.text);
  await shell.listens(7201);
  let printed = "";
  await until(
    async () => {
      printed = await shell.run(status!.text);
      return printed.match(/ up /g)?.length === 3;
    },
    () => `${printed}\n${log()}`,
  );
  await shell.run("redis-cli -p 7001 SET greeting hello");
  expect(await shell.run("redis-cli -p 7003 GET greeting")).toBe('"hello"\n');
});

it("docs/reference/snapshots.md: a snapshot copies the data of one node to another", async (context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const [setUp, copy] = blocksOf("docs/reference/snapshots.md", "Native snapshots");
  await shell.start(setUp!.text);
  for (const port of [7001, 7002, 8105, 8106]) await shell.listens(port);
  await shell.run("redis-cli -p 7001 SET greeting hello");
  await shell.run(copy!.text);
  expect(await shell.run("redis-cli -p 7002 GET greeting")).toBe('"hello"\n');
});

it("docs/interop/from-redis.md: data moves from redis-server and back", async (context) => {
  requireProgram(context, "redis-server");
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  await shell.start(`redis-server --bind 127.0.0.1 --save "" --port ${await shell.port(6379)}`);
  await shell.start("npx ringlet serve --listen 127.0.0.1:8102");
  for (const port of [6379, 8102]) await shell.listens(port);
  const blocks = (heading: string) => blocksOf("docs/interop/from-redis.md", heading)[0]!.text;
  const at = (port: number, command: string) => shell.run(`redis-cli -p ${port} ${command}`);
  await at(6379, "RPUSH 'a list' a b");
  await at(6379, "SET deleted 1");
  await shell.run(blocks("Copy the data"));
  expect(await at(8102, "GET deleted")).toBe('"1"\n');
  await at(6379, "DEL deleted");
  await shell.run(blocks("Switch over without losing writes"));
  expect(await at(8102, "KEYS '*'")).toBe('1) "a list"\n');
  await at(6379, "CLIENT UNPAUSE");
  await at(6379, "SET moved 1");
  await at(8102, "DEL 'a list'");
  // It prints names as they are, unless it prints to a terminal.
  await shell.run(blocks("Move a cache key by key").replace("--scan", "--raw --scan"));
  expect(await at(6379, "DBSIZE")).toBe("(integer) 0\n");
  expect(await at(8102, "LRANGE 'a list' 0 -1")).toBe('1) "a"\n2) "b"\n');
  const [migrate, cutOver] = blocks("Migrate back to Redis").split("\n");
  const output = await shell.start(migrate!);
  await until(() => output().includes("following the source"), output);
  await shell.run(cutOver!);
  expect(await at(6379, "LRANGE 'a list' 0 -1")).toBe('1) "a"\n2) "b"\n');
  await shell.run(blocks("Going back with a file"));
  expect(await shell.run("head -c 5 back.rdb")).toBe("REDIS");
});

it("docs/edge/web.md: commands run over HTTP and WebSockets, and from an edge node", async (context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  requireProgram(context, "curl");
  const [setUp, session] = blocksOf("docs/edge/web.md", "HTTP");
  shell.set("RINGLET_LISTEN", "127.0.0.1:0");
  await shell.start(setUp!.text);
  await shell.listens(8104);
  shell.set("CURL_HOME", shell.folder);
  await shell.run("echo silent > .curlrc");
  expect(await shell.session(session!.text)).toBe(session!.text);

  const [client] = blocksOf("docs/edge/web.md", "WebSockets");
  expect(await shell.program(client!.text, "", "await client.close();")).toBe("2\n");
  const [edge] = blocksOf("docs/edge/web.md", "Edge nodes");
  const printed = await shell.program(edge!.text, "", "await greetings.ready; await node.close();");
  expect(printed).toContain("online");
});

it("docs/cluster/map.md: the map example prints the documented result", async (context) => {
  const shell = new PageShell(requireProgram(context, "redis-cli"));
  const [map] = blocksOf("docs/cluster/map.md", "The cluster-wide map");
  const node = `import { createNode } from "ringlet/node";
    const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });`;
  const read = 'console.log(node.map.get("build"), node.map.get("leader")); await node.close();';
  expect(await shell.program(map!.text, node, read)).toBe("undefined 2n\n");
});

// Tests the manual's short answers to everyday tasks, and the messages that it quotes.
import { readdirSync, readFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { NODE_RULES } from "../../../src/health/rules.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { pathOf } from "../../../tools/docs/pages.ts";
import { blocksOf, PageShell } from "../helpers/page-shell.ts";

const read = (name: string) => readFileSync(pathOf(name), "utf8");
const DEPLOYMENT = ["docs/operations/deployment.md", "Replacing Redis in Compose or CI"] as const;

/** Starts a node, and a shell whose `ringlet cli` reaches it. */
async function startNode() {
  const node = await createNode({ listen: "127.0.0.1:0" });
  onTestFinished(() => node.close());
  const shell = new PageShell();
  shell.set("CLI_FLAGS", `--node ${node.url}`);
  return { node, shell };
}

it("deletes exactly the keys with a prefix, whatever bytes their names have", async () => {
  const { node, shell } = await startNode();
  const names = ["session:a b", "session:x\nuser", `session:"'\\`, "session:é"];
  const binary = Buffer.from("session:\xff\x00", "latin1");
  for (const key of [...names, binary, "user", "b"]) await node.set(key, "1");
  const [command] = blocksOf("docs/operations/cli.md", "Deleting keys by prefix");
  // The test shell always adds --no-raw, but the shell of a reader does not.
  expect(command!.text).toContain("--no-raw --scan");
  expect(await shell.run(command!.text)).toContain("errors: 0, replies: 5");
  expect((await node.execute(["KEYS", "*"], { as: "text" })).sort()).toEqual(["b", "user"]);
});

it("consumes a stream with a group, and takes over the entry of a crashed worker", async () => {
  const { node, shell } = await startNode();
  const [session, takeOver] = blocksOf("docs/features/streams.md", "Streams and consumer groups");
  expect(await shell.session(session!.text)).toBe(session!.text);
  await node.execute(["XADD", "orders", "2-0", "item", "milk"]);
  await node.execute([
    "XCLAIM",
    "orders",
    "billing",
    "worker-1",
    0,
    "2-0",
    "IDLE",
    61_000,
    "FORCE",
  ]);
  expect(await shell.run(takeOver!.text)).toContain('"milk"');
});

it("waits for the node in a CI job", async () => {
  const shell = new PageShell();
  const output = await shell.start(`${blocksOf(...DEPLOYMENT)[0]!.text}echo "exit code $?"`);
  await expect.poll(output).toContain("PONG\nexit code 0");
});

it("has a Kubernetes manifest without Helm's template syntax", () => {
  expect(read("deploy/kubernetes.yaml")).not.toContain("{{");
});

it("collects the versions and the state for a bug report", async () => {
  const { shell } = await startNode();
  const [commands] = blocksOf("docs/troubleshooting.md", "Reporting a bug");
  const report = await shell.run(
    `set -e\n${commands!.text.replace("status", "status $CLI_FLAGS")}`,
  );
  expect(report).toMatch(/^\d+\.\d+\.\d+\nv\d+.*Healthy.*used_memory:/s);
});

it("quotes only messages that the sources have on the troubleshooting page", () => {
  const sources = readdirSync(pathOf("src/"), { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => read(`src/${name}`))
    .join("\n");
  const cells = read("docs/troubleshooting.md").match(/^\| `[^|]*/gm)!;
  // Messages get their prefixes and the names of flags at run time.
  const texts = cells
    .flatMap((cell) => cell.match(/(?<=`)[^`,][^`]*(?=`)/g)!)
    .map((text) => text.replace(/^(… |ERR |--\S+ )| …$/g, ""));
  expect(texts.length).toBeGreaterThan(30);
  expect(texts.filter((text) => !sources.includes(text))).toEqual([]);
});

it("explains every health rule of a node on the troubleshooting page", () => {
  const sections = read("docs/troubleshooting.md").split(/^## /m);
  const section = (title: string) => sections.find((text) => text.startsWith(title))!;
  const missing = NODE_RULES.filter(
    ({ code, unready, closes }) =>
      (unready && !section("A node is not ready").includes(`\n| \`${code}\` |`)) ||
      (closes && !section("A client was disconnected").includes(`\`${code}\``)),
  );
  expect(NODE_RULES.length).toBeGreaterThan(20);
  expect(missing.map(({ code }) => code)).toEqual([]);
});

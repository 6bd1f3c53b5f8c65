// Tests createNode() from plain JavaScript. Options take effect, and an unknown option starts
// nothing.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { RawClient } from "../differential/raw-client.ts";
import { orInMemory } from "../helpers/in-memory.ts";

async function nodeOf(options: CreateNodeOptions) {
  const node = await createNode(orInMemory({ listen: "127.0.0.1:0", ...options }));
  onTestFinished(() => node.close());
  return node;
}

async function ask(port: number, ...commands: string[][]): Promise<string[]> {
  const client = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
  onTestFinished(() => client.close());
  return client.send(commands);
}

function folder(): string {
  const made = mkdtempSync(join(tmpdir(), "ringlet-node-"));
  onTestFinished(() => rmSync(made, { recursive: true, force: true }));
  return made;
}

it("requires the password from the requirepass or password option", async () => {
  for (const name of ["requirepass", "password"]) {
    const { address } = await nodeOf({ [name]: "sesame" });
    expect(await ask(address.port, ["GET", "a"], ["AUTH", "sesame"])).toEqual([
      "-NOAUTH Authentication required.\r\n",
      "+OK\r\n",
    ]);
  }
});

it("persists its data in the directory that the data option names", async () => {
  const data = join(folder(), "kept");
  const first = await nodeOf({ data });
  await first.set("a", "b");
  await first.close();
  const second = await nodeOf({ data });
  expect(await second.get("a")).toEqual(new TextEncoder().encode("b"));
});

it("listens only on 127.0.0.1 if no host is given", async () => {
  const node = await nodeOf({ listen: { port: 0 }, statsListen: ":0", webListen: { port: 0 } });
  const addresses = [node.address, node.statsAddress, node.webAddress];
  expect(addresses.map((address) => address?.host)).toEqual(Array(3).fill("127.0.0.1"));
});

it("becomes a member with options named like the flags, and reads the secret from a file", async () => {
  const clusterSecretFile = join(folder(), "secret");
  writeFileSync(clusterSecretFile, "sixteen letters!\n");
  const member = { tokens: "5", rack: "r9", dynListen: "127.0.0.1:0", clusterSecretFile };
  const node = await nodeOf({ ...member, clusterName: "by-flags" });
  await node.ready();
  expect(node.members()).toMatchObject([{ member: { rack: "r9" } }]);
  const missing = { ...member, clusterSecretFile: `${clusterSecretFile}.none` };
  await expect(nodeOf(missing)).rejects.toMatchObject({ code: "SECRET_UNREADABLE" });
});

it("rejects an unknown option", async () => {
  const wrong = { requirepas: "x" } as CreateNodeOptions;
  await expect(createNode(wrong)).rejects.toMatchObject({
    code: "BAD_SETTING",
    message: "requirepas: unknown option: use requirepass",
  });
  await expect(createNode(null as never)).rejects.toMatchObject({ code: "BAD_SETTING" });
});

it("ready() rejects an unknown option instead of waiting forever", async () => {
  const node = await nodeOf({});
  const wrong = { timeout: 1000 } as object;
  await expect(node.ready(wrong)).rejects.toMatchObject({
    code: "BAD_ARGUMENT",
    message: expect.stringContaining("signal"),
  });
  await node.ready({ signal: AbortSignal.timeout(10_000) });
});

it("has a client URL, and shares no state with another node in the process", async () => {
  const [one, other] = [
    await nodeOf({}),
    await nodeOf({ listen: "0.0.0.0:0", password: "sesame" }),
  ];
  expect(one.url).toBe(`redis://127.0.0.1:${one.address.port}`);
  expect(other.url).toBe(`redis://127.0.0.1:${other.address.port}`);
  await one.set("a", "b");
  expect(await other.get("a")).toBeUndefined();
  await other.execute(["FLUSHALL"]);
  await other.execute(["CONFIG", "SET", "maxmemory", "1mb"]);
  expect(await one.execute(["CONFIG", "GET", "maxmemory"])).not.toEqual(
    await other.execute(["CONFIG", "GET", "maxmemory"]),
  );
  await other.close();
  expect(await ask(one.address.port, ["GET", "a"])).toEqual(["$1\r\nb\r\n"]);
});

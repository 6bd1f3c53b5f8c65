// Runs the manual's procedure for a lost admin password in a cluster.
import { exec } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { clientOf } from "../members/machine.ts";
import { collectingLog } from "./live-files.ts";

const pathOf = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

it("resets a lost admin password as the manual says, and keeps the data and other users", async (context) => {
  requireProgram(context, "openssl");
  const page = readFileSync(pathOf("docs/operations/credentials.md"), "utf8");
  const [makeKey, reset] = page.split("## Resetting")[1]!.match(/(?<=```sh\n).*?(?=```)/gs)!;
  const cwd = testDirectory();
  const shell = (script: string) => promisify(exec)(script, { cwd });
  const { log } = collectingLog();
  log.info = () => 0;
  const peers = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const start = async (index: number, more = {}) => {
    const places = { listen: "127.0.0.1:0", dynListen: peers[index]!, data: join(cwd, `${index}`) };
    const node = await createNode({ ...places, peers, log, ...more });
    onTestFinished(() => node.close());
    await node.ready();
    return node;
  };
  const nodes = await Promise.all([0, 1, 2].map((index) => start(index)));
  const read = (index: number, password: string) =>
    clientOf(nodes[index]!.address, password).get("key");
  await nodes[0]!.set("key", "value");
  await nodes[0]!.execute(["ACL", "SETUSER", "shop", "on", ">of-shop", "~*", "+@all"]);
  await nodes[0]!.execute(["ACL", "SETUSER", "default", "resetpass", ">forgotten"]);

  await shell(makeKey!);
  await nodes[0]!.close();
  nodes[0] = await start(0, { ticketKeys: join(cwd, "reset.key") });
  await expect(read(0, "a-new-password")).rejects.toThrow();
  const command = `node "${pathOf("dist/cli/main.js")}" cli --node 127.0.0.1:${nodes[0].address.port}`;
  expect((await shell(reset!.replace(/ringlet cli --node \S+/, command))).stdout).toBe("OK\n");

  await nodes[0].close();
  nodes[0] = await start(0);
  for (const index of nodes.keys()) {
    await expect.poll(() => read(index, "a-new-password")).toBe("value");
    expect(await read(index, "shop:of-shop")).toBe("value");
    await expect(read(index, "forgotten")).rejects.toThrow();
  }
});

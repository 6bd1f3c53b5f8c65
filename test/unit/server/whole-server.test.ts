// CLIENT PAUSE on the shared port of `--members`, with a Raft log whose writes the test delays.
import { expect, it, onTestFinished, vi } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { WholeServer } from "../../../src/server/whole-server/whole-server.ts";
import { Proposals } from "../../../src/strict/clients/proposals.ts";
import { RawClient } from "../../system/differential/raw-client.ts";

it("CLIENT PAUSE replies OK only after the earlier writes have finished", async () => {
  const node = await createNode({ port: 0, strict: "all" });
  onTestFinished(() => node.close());
  await node.ready();
  const host = node.served.dispatcher;
  host.wholeServer = new WholeServer({
    host,
    member: 0,
    nameOf: String,
    local: {
      machine: { maxMemoryBytes: 0, publicPort: 0 },
      members: 2,
      processId: 0,
      cluster: undefined,
    },
    ask: async () => ({ results: [], missing: [] }),
  });
  const [admin, writer] = [
    await RawClient.connect(node.address),
    await RawClient.connect(node.address),
  ];
  for (const client of [admin, writer]) onTestFinished(() => client.close());
  await admin.send([["RINGLET", "FORWARD"]]);
  await writer.send([["MULTI"]]);
  await writer.send([["SET", "key", 1]]);

  let release: (() => void) | undefined;
  const propose = vi.spyOn(Proposals.prototype, "propose");
  propose.mockImplementation(async function (this: Proposals, ...args) {
    propose.mockRestore();
    await new Promise<void>((resolve) => {
      release = resolve;
    });
    return this.propose(...args);
  });
  const written = writer.send([["EXEC"]]);
  await expect.poll(() => release).toBeDefined();

  const pause = ["CLIENT", "PAUSE", 600_000, "WRITE"];
  host.settings.setAll({ requestTimeoutMs: 50 });
  expect(await admin.send([pause])).toEqual([expect.stringContaining("may still be running")]);
  host.settings.setAll({ requestTimeoutMs: 60_000 });
  const paused = admin.send([pause, ["GET", "key"]]);
  release!();
  expect(await paused).toEqual(["+OK\r\n", "$1\r\n1\r\n"]);
  await written;
  host.pause.end();
});

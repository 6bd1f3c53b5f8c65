// The operator commands refuse a node of a release before 0.9.0, and no other server.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runHere } from "../helpers/run-in-process.ts";
import { HOST, startServer } from "../migration/servers.ts";
import { ask, exported, PLAIN, startNode, startRing } from "../native-snapshot/import-rig.ts";

const STATS = { statsListen: `${HOST}:0` };

const at = ({ address }: Node) => `${HOST}:${address.port}`;
const statsAt = ({ statsAddress }: Node) => `${HOST}:${statsAddress!.port}`;
const newPath = (name: string) => join(temporaryFolder(), name);

/** Makes a node report another release. */
function reporting(version: string, node: Node): Node {
  Object.assign(node.served.dispatcher.facts, { version });
  return node;
}

async function expectRefusal(args: readonly string[], version: string): Promise<void> {
  const { code, stderr } = await runHere(args);
  expect(stderr, args.join(" ")).toContain(
    `runs Ringlet ${version}, and this command needs 0.9.0 or later: use that node's own`,
  );
  expect(code).not.toBe(0);
}

async function expectExport(node: string): Promise<void> {
  const ending = await runHere(["snapshot", "export", newPath("dump.rdb"), "--node", node]);
  expect(ending).toMatchObject({ code: 0, stdout: expect.stringContaining("exported") });
}

it("every command refuses an old node, and changes nothing", async () => {
  const [old, current] = [reporting("0.8.0", await startNode(STATS)), await startNode()];
  await ask(current, "SET", "key", "value");
  const [rdb, native] = [newPath("dump.rdb"), newPath("keys.snapshot")];
  const node = ["--node", at(old)];
  for (const args of [
    ["status", ...node],
    ["status", "--stats", statsAt(old)],
    ["member", "status", ...node],
    ["repair", ...node],
    ["snapshot", "export", rdb, ...node],
    ["snapshot", "export", native, ...node, ...PLAIN],
    ["snapshot", "export", native, "--salvage", ...node, ...PLAIN],
    ["snapshot", "import", await exported(current), ...node, ...PLAIN],
    ["compare", at(current), at(old)],
    ["migrate", "--from", at(current), ...node],
    ["migrate", "--from", at(old), "--node", at(current)],
  ]) {
    await expectRefusal(args, "0.8.0");
  }
  expect([existsSync(rdb), existsSync(native), await ask(old, "DBSIZE")]).toEqual([
    false,
    false,
    0,
  ]);
});

it("an old member is refused at both of its addresses", async () => {
  const member = reporting("0.1.0", (await startRing(places(1), () => STATS)).node(0));
  await expectRefusal(["ring", "--node", at(member)], "0.1.0");
  await expectRefusal(["ring", "--stats", statsAt(member)], "0.1.0");
});

it("later releases are accepted", async () => {
  const node = await startNode(STATS);
  for (const version of ["0.9.0", "0.9.1-rc.1", "0.10.0", "0.80.0", "1.0.0", "10.0.1"]) {
    await expectExport(at(reporting(version, node)));
    expect((await runHere(["status", "--stats", statsAt(node)])).stdout).toContain(version);
  }
});

it("a user who may not run INFO is accepted", async () => {
  const node = await startNode();
  await ask(node, "ACL", "SETUSER", "backup", "on", ">secret", "~*", "+@all", "-info");
  await expectExport(`redis://backup:secret@${at(node)}`);
});

it("a node in proxy mode is not refused for the release of its backend", async () => {
  const backend = reporting("0.7.0", await startNode());
  await expectExport(at(await startNode({ backend: { address: at(backend) } })));
});

it.for(["redis-server", "valkey-9.1"] as const)("%s is accepted", async (name, context) => {
  const { port } = await startServer(context, name, temporaryFolder());
  const ending = await runHere(["compare", `${HOST}:${port}`, at(await startNode())]);
  expect(ending).toMatchObject({ code: 0 });
});

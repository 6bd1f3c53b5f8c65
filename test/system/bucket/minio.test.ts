// The S3 store against MinIO, also in Deno and Bun.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { build } from "rolldown";
import { expect, it } from "vitest";
import { DATA_RIGHTS, inBun, inDeno } from "../../long/package/runtimes.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { Site } from "./nodes.ts";
import { testS3Contract } from "./s3-contract.ts";
import { CREDENTIALS, ENVIRONMENT, sharedS3Server } from "./s3-servers.ts";

const serverOf = sharedS3Server("minio");

testS3Contract(serverOf);

it("a node and `bucket status` warn of a lifecycle rule", async (context) => {
  const server = await serverOf(context);
  const url = await server.freshBucket();
  const site = new Site(context);
  const options = { env: ENVIRONMENT };
  const node = site.spawn(["serve", "--listen", "127.0.0.1:0", "--bucket", url], options);
  await node.find(/ready on/);
  expect(node.stdout + node.stderr).not.toContain("lifecycle");

  const rule =
    "<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix></Prefix></Filter><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>";
  const headers = { "content-md5": createHash("md5").update(rule).digest("base64") };
  const reply = await server.request("PUT", `/${new URL(url).host}?lifecycle`, rule, headers);
  expect(reply).toMatchObject({ status: 200 });
  await node.find(/A lifecycle rule of the store will delete/);
  const { stdout } = await runInProcess(["bucket", "status", url], options);
  expect(stdout).toMatch(/Warning +A lifecycle rule of the store will delete/);
});

const PROVIDER = "@aws-sdk/credential-provider-node";

/**
 * Runs stores-program.mjs beside a stand-in for the AWS provider. The stand-in always exists, so
 * that the real package can never be found.
 */
async function runProgram(runtime, folder: string, standIn: string, urls: string[]) {
  const input = fileURLToPath(new URL("stores-program.mjs", import.meta.url));
  const output = { dir: folder, entryFileNames: "main.mjs", chunkFileNames: "[name].mjs" };
  await build({ input, platform: "node", external: [PROVIDER], output });
  const provider = join(folder, "node_modules", PROVIDER);
  mkdirSync(provider, { recursive: true });
  const manifest = { name: PROVIDER, version: "1.0.0", type: "module", main: "index.js" };
  writeFileSync(join(provider, "package.json"), JSON.stringify(manifest));
  writeFileSync(join(provider, "index.js"), standIn);
  writeFileSync(join(folder, "package.json"), `{"dependencies":{"${PROVIDER}":"1.0.0"}}`);
  const flags = [...runtime.nodeFlags, "main.mjs", ...urls];
  const env = { HOME: folder, ...runtime.env };
  const { stdout } = await promisify(execFile)(runtime.node, flags, { cwd: folder, env });
  return stdout.trim().split("\n");
}

const NODE = { node: process.execPath, nodeFlags: [] };
const RUNTIMES = {
  "Node.js": () => NODE,
  Deno: (context, folder) => inDeno(context, folder, DATA_RIGHTS),
  Bun: inBun,
};

it.for(Object.keys(RUNTIMES))("both stores and a role work in %s", async (name, context) => {
  const folder = temporaryFolder();
  const runtime = RUNTIMES[name](context, folder);
  const server = await serverOf(context);
  const standIn = `export const defaultProvider = () => async () => (${JSON.stringify(CREDENTIALS)});`;
  const urls = [
    `${await server.freshBucket(server.endpoint, "a b+ü%")}&credentials=aws`,
    `s3://no-such-bucket?endpoint=${server.endpoint}&credentials=aws`,
    pathToFileURL(join(folder, "bucket")).href,
  ];
  const lines = await runProgram(runtime, folder, standIn, urls);
  expect(lines).toEqual(["ok", expect.stringMatching(/^BUCKET_MISSING/), "ok"]);
});

it.for([
  ['import "./missing.js";', `Run "npm install ${PROVIDER}"`],
  [
    'export const defaultProvider = () => async () => { throw new TypeError("SECRET"); };',
    "provided no credentials",
  ],
])("explains a provider that fails: %s", async ([standIn, message], context) => {
  const url = `${await (await serverOf(context)).freshBucket()}&credentials=aws`;
  const [line] = await runProgram(NODE, temporaryFolder(), standIn, [url]);
  expect(line).toMatch(/^BUCKET_CREDENTIALS/);
  expect(line).toContain(message);
  expect(line).not.toContain("SECRET");
});

// Applications with nodes or clients, bundled by webpack and by Next.js without special settings.
import { execFile } from "node:child_process";
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { testDirectory } from "../system/helpers/certificates.ts";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { startNode, startRinglet } from "../system/helpers/harness.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { until } from "../system/helpers/until.ts";
import {
  checkBundler,
  FEATURES_FILE,
  MAIN,
  RESTARTED,
  WITHOUT_PACKAGES,
} from "./package/bundled.ts";
import { addSmokeTest, type InstalledPackage, installPackage } from "./package/installed.ts";

it("webpack bundles an application with an embedded node", async (context) => {
  const webpack = createRequire(join(requirePackages(context, "bundlers-full"), "/"))("webpack");
  await checkBundler(async (entry, path) => {
    const options = { mode: "production", target: "node", entry, output: { path } };
    const { compilation } = await promisify(webpack)(options);
    expect([...compilation.errors, ...compilation.warnings].map(String)).toEqual([]);
    return join(path, "main.js");
  });
});

// Nuxt deploys the files that this tracer finds.
it("@vercel/nft traces an application with an embedded node", async (context) => {
  const require = createRequire(join(requirePackages(context, "bundlers-full"), "/"));
  const { nodeFileTrace } = require("next/dist/compiled/@vercel/nft");
  const { folder, remove } = installPackage();
  onTestFinished(remove);
  copyFileSync(FEATURES_FILE, join(folder, "features.mjs"));
  writeFileSync(join(folder, "main.mjs"), MAIN);
  const { fileList } = await nodeFileTrace([join(folder, "main.mjs")], { base: folder });
  const output = testDirectory();
  for (const file of fileList) cpSync(join(folder, file), join(output, file));
  remove();
  const options = { cwd: output, env: { DATA_FOLDER: testDirectory() } };
  for (const expected of [WITHOUT_PACKAGES, RESTARTED]) {
    const { stdout } = await promisify(execFile)(process.execPath, ["main.mjs"], options);
    expect(JSON.parse(stdout)).toEqual(expected);
  }
});

const NEXT = "node_modules/next/dist/bin/next";
const QUIET = { NEXT_TELEMETRY_DISABLED: "1", NODE_ENV: "production" };

const ROUTE = `import { tryFeatures } from "../features.mjs";
export const dynamic = "force-dynamic";
export const GET = async () => Response.json(await tryFeatures());
`;

it.for([
  { flag: "--turbopack", external: [] },
  { flag: "--webpack", external: [] },
  { flag: "--turbopack", external: ["ringlet"] },
])(
  "next build $flag builds an application with $external as external packages",
  { timeout: 600_000 },
  async ({ flag, external }, context) => {
    const { folder, remove } = nextProject(context);
    copyFileSync(FEATURES_FILE, join(folder, "features.mjs"));
    writeFileSync(join(folder, "app/route.js"), ROUTE);
    // "standalone" only makes the output movable.
    const config = JSON.stringify({
      output: "standalone",
      serverExternalPackages: external,
    });
    writeFileSync(join(folder, "next.config.mjs"), `export default ${config};\n`);
    await nextBuild(folder, flag);
    const output = testDirectory();
    cpSync(join(folder, ".next/standalone"), output, { recursive: true, verbatimSymlinks: true });
    remove();

    const DATA_FOLDER = testDirectory();
    for (const expected of [WITHOUT_PACKAGES, RESTARTED]) {
      const [port] = await freePorts(1);
      const env = { ...QUIET, HOSTNAME: "127.0.0.1", PORT: `${port}`, DATA_FOLDER };
      const server = startRinglet([], { main: join(output, "server.js"), env });
      expect(await responseOf(server, port!)).toEqual(expected);
      server.process.kill("SIGKILL");
    }
  },
);

const edgeRoute = (url: string) => `import { smoke as client } from "../client.mjs";
import { smoke as codec } from "../codec.mjs";
import { smoke as edge } from "../edge.mjs";
export const runtime = "edge";
export const GET = async () =>
  Response.json([EdgeRuntime, (await codec()) > 0, await client("${url}"), await edge("${url}")]);
`;

// With webpack, Next.js 16.5 does not find its own client reference manifest for this route.
it.for(["--turbopack"])(
  "next build %s builds a route that uses the codec and the clients in the edge runtime",
  { timeout: 600_000 },
  async (flag, context) => {
    const { folder } = nextProject(context);
    const [web, port] = await freePorts(2);
    await startNode({ flags: ["--web-listen", `127.0.0.1:${web}`, "--requirepass", "secret"] });
    for (const name of ["codec", "client", "edge"]) addSmokeTest({ folder }, name);
    writeFileSync(join(folder, "app/route.js"), edgeRoute(`ws://127.0.0.1:${web}`));
    await nextBuild(folder, flag);
    const manifest = readFileSync(join(folder, ".next/server/middleware-manifest.json"), "utf8");
    expect(JSON.parse(manifest).functions["/route"].wasm).toHaveLength(1);

    const args = ["start", "--hostname", "127.0.0.1", "--port", `${port}`];
    const server = startRinglet(args, { main: NEXT, cwd: folder, env: QUIET });
    expect(await responseOf(server, port!)).toEqual(["edge-runtime", true, 6, 7]);
  },
);

function nextProject(context: TestContext): InstalledPackage {
  const packages = realpathSync(join(requirePackages(context, "bundlers-full"), "node_modules"));
  const installed = installPackage();
  const { folder, remove } = installed;
  onTestFinished(remove);
  // Turbopack does not follow links that leave the project.
  cpSync(packages, join(folder, "node_modules"), { recursive: true, verbatimSymlinks: true });
  mkdirSync(join(folder, "app"));
  return installed;
}

async function nextBuild(cwd: string, flag: string): Promise<void> {
  const env = { ...process.env, ...QUIET };
  await promisify(execFile)(process.execPath, [NEXT, "build", flag], { cwd, env });
}

/** Waits for a Next.js server, and returns the JSON of its only route. */
async function responseOf(server: ReturnType<typeof startRinglet>, port: number) {
  onTestFinished(() => void server.process.kill("SIGKILL"));
  await until(
    () => server.stdout.includes("Ready"),
    () => server.stderr,
  );
  const response = await fetch(`http://127.0.0.1:${port}/`);
  expect(response.status, server.stderr).toBe(200);
  return response.json();
}

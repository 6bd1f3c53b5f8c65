// Builds, stops and deploys again a SvelteKit server that uses the sharedNode() recipe of the manual.
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { runRinglet, startRinglet } from "../system/helpers/harness.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { requireNode } from "./package/runtimes.ts";
import { projectWith } from "./package/wrangler.ts";

const counter = (prerender: boolean) => `import { getNode } from "../../node.js";
export const prerender = ${prerender};
export const GET = async () => Response.json(await (await getNode()).execute(["INCR", "visits"]));`;

const FILES = {
  "package.json": JSON.stringify({ type: "module", dependencies: { ringlet: "*" } }),
  "vite.config.js": `import adapter from "@sveltejs/adapter-node";
    import { sveltekit } from "@sveltejs/kit/vite";
    export default { plugins: [sveltekit({ adapter: adapter() })], ssr: { external: ["ringlet"] } };`,
  "src/app.html":
    "<html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>",
  "src/node.js": `import { sharedNode } from "ringlet/node";
    export const getNode = () => sharedNode({ listen: false, data: "./data" });`,
  "src/routes/built/+server.js": counter(true),
  "src/routes/live/+server.js": counter(false),
};

it("exits after prerendering and after each signal", { timeout: 120_000 }, async (context) => {
  const packages = join(requirePackages(context, "sveltekit-full"), "node_modules");
  const cwd = projectWith({});
  for (const name of readdirSync(packages)) {
    symlinkSync(join(packages, name), join(cwd, "node_modules", name));
  }
  for (const [name, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  const node = requireNode(context, 26);
  const vite = join(packages, "vite/bin/vite.js");
  const build = await runRinglet(["build"], { node, cwd, main: vite });
  expect(build.code, build.stderr).toBe(0);

  let visits = 1;
  for (const signal of ["SIGTERM", "SIGINT", "SIGTERM"] as const) {
    const [port] = await freePorts(1);
    const env = { HOST: "127.0.0.1", PORT: String(port) };
    const server = startRinglet([], { node, cwd, env, main: join(cwd, "build/index.js") });
    context.onTestFinished(() => void server.process.kill("SIGKILL"));
    await expect.poll(() => server.stdout + server.stderr).toMatch(/Listening/);
    const get = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
    expect([await get("/built"), await get("/live")]).toEqual(["1", String(++visits)]);
    server.process.kill(signal);
    expect(await server.ended).toMatchObject({ code: 0, stderr: "" });
  }
});

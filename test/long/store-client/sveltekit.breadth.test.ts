// Runs examples/worker-sveltekit as docs/edge/frameworks.md says, with the store in a second Worker.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { freePorts } from "../../system/helpers/cluster-harness.ts";
import { requirePackages } from "../../system/helpers/programs.ts";
import { requireNode } from "../package/runtimes.ts";
import { NO_KEEP_ALIVE } from "../package/workerd.ts";
import { projectWith, wranglerEnv } from "../package/wrangler.ts";

const EXAMPLE = new URL("../../../examples/worker-sveltekit", import.meta.url);
const STORE = { name: "STORE", class_name: "Store", script_name: "my-store" };
const BINDINGS = {
  "a service binding": {},
  "a Durable Object binding": { services: [], durable_objects: { bindings: [STORE] } },
};

it.for(Object.entries(BINDINGS))(
  "has sessions, a rate limit and a logout through %s, in development and in the build",
  { timeout: 600_000 },
  async ([, binding], context) => {
    const packages = join(requirePackages(context, "sveltekit-full"), "node_modules");
    const folder = projectWith({});
    const filter = (path: string) => !/(?:node_modules|\.wrangler|\.svelte-kit)$/.test(path);
    cpSync(EXAMPLE, folder, { recursive: true, filter });
    for (const name of readdirSync(packages)) {
      symlinkSync(join(packages, name), join(folder, "node_modules", name));
    }
    const config = join(folder, "wrangler.jsonc");
    const settings = { ...JSON.parse(readFileSync(config, "utf8")), ...binding };
    writeFileSync(config, JSON.stringify(settings));

    const node = requireNode(context, 26);
    // Wrangler moves its registry of running Workers if the home folder gets a .wrangler folder.
    const options = { cwd: folder, env: wranglerEnv(join(folder, "home")) };
    const vite = join(packages, "vite/bin/vite.js");
    const wrangler = [join(packages, "wrangler"), "dev", "--ip=127.0.0.1", "--inspector-port=0"];
    const serve = async (...args: string[]) => {
      const [port] = await freePorts(1);
      const child = spawn(node, [...args, `--port=${port}`], { ...options, detached: true });
      const ended = once(child, "exit");
      let output = "";
      for (const stream of [child.stdout, child.stderr]) {
        stream.on("data", (data) => {
          output += data;
        });
      }
      context.onTestFailed(() => console.log(output));
      context.onTestFinished(async () => {
        process.kill(-child.pid!, "SIGKILL");
        await ended;
      });
      await expect.poll(() => output, { timeout: 120_000 }).toMatch(/ready (?:on|in)/i);
      return `http://127.0.0.1:${port}`;
    };

    const store = await serve(...wrangler, "--config=store/wrangler.jsonc");
    await checkApplication(await serve(vite, "dev", "--host=127.0.0.1"));
    await fetch(`${store}/flushall?_token=local-token`, { method: "POST" });
    await promisify(execFile)(node, [vite, "build"], options);
    await checkApplication(await serve(...wrangler));
  },
);

async function checkApplication(origin: string): Promise<void> {
  const headers = { ...NO_KEEP_ALIVE, origin, accept: "text/html" };
  const page = async (cookie: string) =>
    (await fetch(origin, { headers: { ...headers, cookie } })).text();
  const submit = (action: string, cookie = "") =>
    fetch(`${origin}/?/${action}`, {
      method: "POST",
      headers: { ...headers, cookie },
      body: new URLSearchParams({ name: "Zoë" }),
      redirect: "manual",
    });
  expect(await page("session=unknown")).toContain("Please log in");
  const cookie = (await submit("login")).headers.get("set-cookie")!.split(";")[0]!;
  expect(await page(cookie)).toContain("Hello, Zoë");
  await submit("logout", cookie);
  expect(await page(cookie)).toContain("Please log in");
  const attempts = await Promise.all(Array.from({ length: 6 }, () => submit("login")));
  expect(attempts.map(({ status }) => status).sort()).toEqual([303, 303, 303, 303, 429, 429]);
}

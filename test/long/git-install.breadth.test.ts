// Installs the package as a git dependency with each package manager, and runs its scripts in a
// clone. The installs use the last commit, not the working tree.
import { execFile } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { createClient } from "redis";
import { afterAll, beforeAll, expect, it, onTestFinished, type TestContext, vi } from "vitest";
import { writeStandIn } from "../stand-in-package.ts";
import { startNode } from "../system/helpers/harness.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { inBun } from "./package/runtimes.ts";

// Each install includes a build.
vi.setConfig({ testTimeout: 600_000 });

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL("../..", import.meta.url));

const PROGRAM = `
  import { createNode } from "ringlet";
  const node = await createNode({ listen: { host: "127.0.0.1", port: 0 } });
  await node.set("greeting", "hello");
  console.log(new TextDecoder().decode(await node.get("greeting")));
  await node.close();
`;

const SCRIPTS = {
  "pnpm 10": "pnpm10/bin/pnpm.cjs",
  "pnpm 12": "pnpm/bin/pnpm.mjs",
  "Yarn 1": "yarn/bin/yarn.js",
  "Yarn 4": "@yarnpkg/cli-dist/bin/yarn.js",
};

/** Yarn 4 refuses file URLs, so git is told to read this host's repositories from a folder. */
const HOST = "https://git.invalid/";

let temporary: string;
let registry: string;
/** A repository with the built WebAssembly modules, so that only the test of npm compiles them. */
let address: string;

beforeAll(async () => {
  temporary = mkdtempSync(join(tmpdir(), "ringlet-git-"));
  registry = (await run("npm", ["config", "get", "registry"])).stdout.trim();
  const repository = join(temporary, "ringlet.git");
  await run("git", ["clone", "--depth=1", `file://${ROOT}`, repository]);
  for (const name of readdirSync(join(ROOT, "build"))) {
    if (!/^stamps$|\.wasm$|-licence\.txt$/.test(name)) continue;
    cpSync(join(ROOT, "build", name), join(repository, "build", name), { recursive: true });
  }
  const git = (...args: string[]) => run("git", args, { cwd: repository });
  // A repository that is shallow cannot be fetched from.
  rmSync(join(repository, ".git"), { recursive: true });
  await git("init");
  await git("add", "--force", ".");
  await git("-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-qm", "test");
  address = `git+file://${repository}`;
});
afterAll(() => rmSync(temporary, { recursive: true, force: true }));

/** Returns an empty project, and a function that runs a package manager in it. */
function projectOf(context: TestContext, manager: keyof typeof SCRIPTS | "npm" | "Bun") {
  const scriptOf = (path: string) =>
    join(requirePackages(context, "package-managers-full"), "node_modules", path);
  const [program, ...first] =
    manager === "npm"
      ? ["npm"]
      : manager === "Bun"
        ? [inBun(context).node]
        : [process.execPath, scriptOf(SCRIPTS[manager])];
  const own = mkdtempSync(join(temporary, "case-"));
  onTestFinished(() => rmSync(own, { recursive: true, force: true }));
  const folder = join(own, "project");
  mkdirSync(folder);
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  write("package.json", '{ "private": true, "type": "module" }\n');
  write("app.mjs", PROGRAM);
  const env = {
    ...process.env,
    // In CI, the package managers would refuse to write a lock file.
    CI: undefined,
    GIT_CONFIG_COUNT: "1",
    GIT_CONFIG_KEY_0: `url.file://${temporary}/.insteadOf`,
    GIT_CONFIG_VALUE_0: HOST,
    DO_NOT_TRACK: "1",
    YARN_ENABLE_TELEMETRY: "0",
    // One development package asks for Node.js 22, although the build only copies a file from it.
    YARN_IGNORE_ENGINES: manager === "Yarn 1" ? "true" : undefined,
    YARN_CACHE_FOLDER: join(own, "cache"),
    [manager === "Yarn 1" ? "YARN_REGISTRY" : "YARN_NPM_REGISTRY_SERVER"]: registry,
  };
  const manage = (...args: string[]) => run(program!, [...first, ...args], { cwd: folder, env });
  /** Returns the output of a command that must fail. */
  const refusalOf = (...args: string[]): Promise<string> =>
    manage(...args).then(
      () => expect.unreachable(`${args.join(" ")} succeeded`),
      ({ stdout, stderr }) => stdout + stderr,
    );
  return { folder, write, manage, refusalOf };
}

/** Checks that the installed package can be imported, and that its command serves clients. */
async function expectWorking(folder: string): Promise<void> {
  expect((await run(process.execPath, ["app.mjs"], { cwd: folder })).stdout).toBe("hello\n");
  expect(existsSync(join(folder, "node_modules/.bin/ringlet"))).toBe(true);
  const node = await startNode({ main: "node_modules/ringlet/bin/ringlet.mjs", cwd: folder });
  const client = createClient({ url: `redis://${node.host}:${node.port}` });
  await client.connect();
  await client.set("greeting", "hello");
  expect(await client.get("greeting")).toBe("hello");
  client.destroy();
  expect(await node.stop()).toMatchObject({ code: 0 });
  for (const file of ["bin/bun.js", "dist/kernel.wasm", "dist/cli/dev/child.js", "dist/types"]) {
    expect(existsSync(join(folder, "node_modules/ringlet", file)), file).toBe(true);
  }
}

it("npm builds and installs the package from git", async (context) => {
  const { folder, manage } = projectOf(context, "npm");
  await manage("install", "--prefer-offline", "--no-audit", "--no-fund", `git+file://${ROOT}`);
  await expectWorking(folder);
  const { stdout } = await run(join(folder, "node_modules/.bin/ringlet"), ["--version"]);
  expect(stdout).toMatch(/^\d+\.\d+\.\d+/);
});

it.for(["pnpm 10", "pnpm 12"] as const)(
  "%s installs from git with the setting that it asks for",
  async (manager, context) => {
    const { folder, write, manage, refusalOf } = projectOf(context, manager);
    const key = /"ringlet@git[^"]+"/.exec(await refusalOf("add", address))![0];
    const others = "  msgpackr-extract: false\n";
    write(
      "pnpm-workspace.yaml",
      manager === "pnpm 10"
        ? `onlyBuiltDependencies:\n  - ${key}\n`
        : `allowBuilds:\n  ${key}: true\n${others}`,
    );
    await manage("add", address);
    await expectWorking(folder);
  },
);

it("Yarn 1 installs from git", async (context) => {
  const { folder, manage } = projectOf(context, "Yarn 1");
  await manage("add", address);
  await expectWorking(folder);
  expect(existsSync(join(folder, "node_modules/ringlet/src/cli"))).toBe(false);
});

it("Yarn 4 installs from git with the setting that it asks for", async (context) => {
  const { write, manage, refusalOf } = projectOf(context, "Yarn 4");
  const url = `${HOST}ringlet.git`;
  expect(await refusalOf("add", `ringlet@git+${url}`)).toContain("approvedGitRepositories");
  write(".yarnrc.yml", `approvedGitRepositories: ["${url}"]\n`);
  await manage("add", `ringlet@git+${url}`);
  expect((await manage("node", "app.mjs")).stdout).toBe("hello\n");
  expect((await manage("ringlet", "--version")).stdout).toMatch(/^\d+\.\d+\.\d+/);
});

it("after Bun installs from git, an import and the command say how to build", async (context) => {
  const { folder, manage, refusalOf } = projectOf(context, "Bun");
  await manage("add", address);
  expect(await refusalOf("app.mjs")).toContain("Run `bun pm trust ringlet`");
  expect(await refusalOf("run", "ringlet", "--version")).toContain("Run `bun pm trust ringlet`");
  await manage("pm", "trust", "ringlet");
  expect((await manage("app.mjs")).stdout).toBe("hello\n");
  await expectWorking(folder);
});

it.for(["pnpm 10", "pnpm 12", "Yarn 1", "Yarn 4", "Bun"] as const)(
  "%s runs the start and test scripts in a clone, and installs only once",
  async (manager, context) => {
    const { folder, manage, refusalOf } = projectOf(context, manager);
    writeStandIn(folder);
    if (manager === "Yarn 4") {
      expect(await refusalOf("start")).toContain('run "yarn install"');
      await manage("install");
    }
    expect((await manage("start", "--port", "1")).stdout).toContain("built: serve --port 1");
    const { stdout, stderr } = await manage("run", "test");
    expect(stdout).toContain("vitest: run");
    expect(stdout + stderr).not.toMatch(/installing|Progress:/);
  },
);

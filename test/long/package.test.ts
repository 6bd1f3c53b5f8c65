// Checks the contents of the built package, and runs the same smoke test in every supported
// runtime.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, symlinkSync, unlinkSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { publint } from "publint";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { bundle } from "../../bench/bundle.ts";
import { COMMAND_NAMES } from "../../src/cli/arguments/commands.ts";
import { commandHelp, helpText } from "../../src/cli/arguments/help.ts";
import { linksOf } from "../../tools/docs/links.ts";
import { breadth } from "../breadth.ts";
import hashVectors from "../fixtures/hash-vectors.json" with { type: "json" };
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { type RunningNode, type RunOptions, startNode } from "../system/helpers/harness.ts";
import { WORKER_FLAGS } from "../v8-flags.ts";
import { entryPointsIn, programOfNames } from "./package/api-names.ts";
import { addSmokeTest, type InstalledPackage, installPackage } from "./package/installed.ts";
import { sharedBrowser } from "./package/offline-tabs.ts";
import {
  inBun,
  inDeno,
  NODE_MAJORS,
  NODE_RIGHTS,
  type Runtime,
  requireNode,
} from "./package/runtimes.ts";
import { TSC } from "./package/tsc.ts";
import { responseOfWorker } from "./package/workerd.ts";

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL("../..", import.meta.url));

const newProfile = sharedBrowser();

let installed: InstalledPackage;
beforeAll(() => {
  installed = installPackage();
});
afterAll(() => installed?.remove());

/** The oldest Node.js, and with the large counts every version. */
const MAJORS = NODE_MAJORS.slice(0, breadth(1, NODE_MAJORS.length));

/** Tokens of the hash vectors: a runtime that reports fewer checks has not run the smoke test. */
const TOKENS = hashVectors.keys.flatMap(({ tokens }) =>
  Object.values(tokens).filter((token) => token !== null),
).length;

describe.each([
  ["ringlet/codec", "codec", TOKENS, []],
  ["ringlet/web", "client", 5, ["--allow-net=127.0.0.1", "--allow-env"]],
  ["ringlet", "edge", 6, ["--allow-net=127.0.0.1"]],
])("the installed %s passes its smoke test", (_, name, leastChecks, rights) => {
  let node: RunningNode;

  beforeAll(async () => {
    if (name === "codec") {
      addSmokeTest(installed, name);
      return;
    }
    const flags = ["--web-listen", "127.0.0.1:0", "--web-origins", "*", "--requirepass", "secret"];
    node = await startNode({ flags, keep: true });
    const [, port] = /web on http:\/\/127\.0\.0\.1:(\d+)/.exec(node.stdout)!;
    addSmokeTest(installed, name, `"ws://127.0.0.1:${port}"`);
  });
  afterAll(() => node?.stop());

  async function runSmoke(program: string, args: readonly string[], environment = {}) {
    const { stdout } = await run(program, args, {
      cwd: installed.folder,
      env: { ...process.env, ...environment },
    });
    expect(Number(stdout)).toBeGreaterThan(leastChecks);
  }

  async function runSmokeIn({ node, nodeFlags, env }: Runtime) {
    await runSmoke(node, [...nodeFlags, `${name}.process.mjs`], env);
  }

  it.for(MAJORS)("in Node.js %i", async (major, context) => {
    await runSmoke(requireNode(context, major), [`${name}.process.mjs`]);
  });

  it("in Deno", async (context) => {
    await runSmokeIn(inDeno(context, installed.folder, ["--allow-read", ...rights]));
  });

  it("in Bun", async (context) => {
    await runSmokeIn(inBun(context));
  });

  // Like Vercel's edge runtime, workerd refuses to compile WebAssembly from bytes.
  it.for(["workerd", "edge-light"])("in workerd, bundled for %s", async (condition, context) => {
    const worker = join(installed.folder, `${name}.worker.mjs`);
    const script = join(installed.folder, `${name}.worker.bundle.mjs`);
    const modules = await bundle(worker, script, [condition, "browser"]);
    expect(modules).toEqual([join(installed.folder, "node_modules/ringlet/dist/codec.wasm")]);
    expect(Number(await responseOfWorker(context, script, modules))).toBeGreaterThan(leastChecks);
  });

  it("in a browser", async (context) => {
    const script = join(installed.folder, `${name}.page.bundle.mjs`);
    const page = join(installed.folder, `${name}.page.mjs`);
    expect(await bundle(page, script, ["browser"])).toEqual([]);
    const tab = await (await newProfile(context)).blankTab(readFileSync(script, "utf8"));
    expect(await tab.evaluate("globalThis.checks")).toBeGreaterThan(leastChecks);
  });
});

describe("the installed createNode() passes its smoke test", () => {
  async function runSmoke(entry: string, { node, nodeFlags, env }: Runtime) {
    addSmokeTest(installed, "node", `"${entry}", ${JSON.stringify(await freePorts(3))}`);
    const { stdout } = await run(node, [...nodeFlags, "node.process.mjs"], {
      cwd: installed.folder,
      env: { ...process.env, ...env },
    });
    expect(Number(stdout)).toBe(18 + 2 * 8);
  }

  it.for(MAJORS)("in Node.js %i", async (major, context) => {
    await runSmoke("ringlet/node", { node: requireNode(context, major), nodeFlags: [], env: {} });
  });

  it("in Deno, without --allow-sys", async (context) => {
    const rights = NODE_RIGHTS.filter((right) => right !== "--allow-sys");
    await runSmoke("ringlet/deno", inDeno(context, installed.folder, rights));
  });

  it("in Bun", async (context) => {
    await runSmoke("ringlet/bun", inBun(context));
  });
});

describe("the installed ringlet serve answers a client", () => {
  async function serve(options: RunOptions) {
    const node = await startNode({ ...options, cwd: installed.folder });
    const socket = connect(node.port, node.host);
    let received = "";
    socket.on("data", (bytes) => {
      received += bytes;
    });
    socket.write("PING\r\nSET greeting hello\r\nGET greeting\r\nHSET h f 1\r\nQUIT\r\n");
    await once(socket, "close");
    expect(received).toBe("+PONG\r\n+OK\r\n$5\r\nhello\r\n:1\r\n+OK\r\n");
    expect(await node.stop()).toMatchObject({ code: 0, signal: null });
  }

  it.for(MAJORS)("in Node.js %i", async (major, context) => {
    await serve({
      node: requireNode(context, major),
      main: "node_modules/ringlet/dist/cli/main.js",
    });
  });

  it("in Deno, as npm:ringlet", async (context) => {
    await serve({ ...inDeno(context, installed.folder, NODE_RIGHTS), main: "npm:ringlet" });
  });

  it("in Bun, through bunx", async (context) => {
    await serve({ ...inBun(context), nodeFlags: ["x", "--bun"], main: "ringlet" });
  });
});

const STATIC_IMPORT = /^(?:import|export) (?:[^"]* from )?"([^"]+)";$/gm;

describe("the installed command prints the whole help", () => {
  async function helpOf(...args: string[]) {
    const main = join(installed.folder, "node_modules/ringlet/bin/ringlet.mjs");
    return (await run(process.execPath, [main, ...args])).stdout;
  }

  it("of ringlet", async () => {
    expect(await helpOf("--help")).toBe(helpText());
  });

  // One bundle has the texts of all commands, so by default only two of them start a process.
  it.each(COMMAND_NAMES)("of ringlet %s, with a description of every flag", async (name) => {
    const help = commandHelp(name, true);
    if (breadth(name === "serve" || name === "snapshot", true)) {
      expect(await helpOf(name, "--help", "all")).toBe(help);
    }
    expect(help).not.toMatch(/^ {2}-.*\n +Default:/m);
  });
});

describe("the API reference", () => {
  const page = readFileSync(join(ROOT, "docs/reference/api.md"), "utf8");

  it("lists every entry point", () => {
    const { exports } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8"));
    const entries = Object.keys(exports).filter((path) => /^\.\/[\w/]+$/.test(path));
    expect(new Set(entryPointsIn(page))).toEqual(
      new Set(entries.map((path) => `ringlet${path.slice(1)}`)),
    );
  });

  it("names only functions, types, methods and options that the package has", async () => {
    // The last line is a negative control, and must cause the only error.
    const wrongRow = "| `ringlet/node` | `createClient()` | |\n";
    writeFileSync(join(installed.folder, "names.ts"), programOfNames(page + wrongRow));
    const flags = ["--noEmit", "--skipLibCheck", "--module", "nodenext", "--pretty", "false"];
    const { stdout } = await run(process.execPath, [...TSC, ...flags, "names.ts"], {
      cwd: installed.folder,
    }).catch((error) => error);
    expect(stdout.trim().split("\n")).toEqual([expect.stringContaining('"createClient"')]);
  });
});

describe("the package", () => {
  it("contains only the compiled code, the documentation and the examples", () => {
    const others = installed.files.filter((file) => !/^(dist|docs|examples)\//.test(file));
    expect(others.sort()).toEqual([
      ...[".ci/ringlet.mjs", ".github/SECURITY.md", "CHANGELOG.md"],
      ...["LICENSE", "README.md", "bin/bun.js", "bin/ringlet.mjs"],
      ...["deploy/grafana-dashboard.json", "deploy/haproxy.cfg", "deploy/kubernetes.yaml"],
      ...["deploy/prometheus-alerts.yaml", "package.json"],
    ]);
    const compiled = installed.files.filter((file) => file.startsWith("dist/"));
    const rest = compiled.filter((file) => !/\.(c?js|d\.c?ts|wasm)$/.test(file));
    expect(rest).toEqual(["dist/lua-licence.txt", "dist/stemmers-licence.txt"]);
    expect(compiled).toContain("dist/codec.wasm");
    expect(compiled).toContain("dist/kernel.wasm");
    expect(compiled).toContain("dist/types.wasm");
  });

  it("contains every file to which its pages link", () => {
    const root = join(installed.folder, "node_modules/ringlet");
    const pages = installed.files.filter((file) => file.endsWith(".md"));
    const targets = pages.flatMap((page) =>
      linksOf(readFileSync(join(root, page), "utf8")).map(({ path }) => join(dirname(page), path)),
    );
    expect(targets).toContain("deploy/prometheus-alerts.yaml");
    expect(targets.filter((target) => !existsSync(join(root, target)))).toEqual([]);
  });

  it("has stack traces that name functions and lead to readable code", async () => {
    const program = `import { createNode } from "ringlet/node";
      await createNode({ listen: 1.5 }).catch((error) => console.log(error.stack));`;
    const { stdout } = await run(process.execPath, ["--input-type=module", "-e", program], {
      cwd: installed.folder,
    });
    const [, url, line] = /at (?:async )?createNode\S* \((file:.*):(\d+):\d+\)/.exec(stdout)!;
    const before = readFileSync(new URL(url!), "utf8").split("\n").slice(0, Number(line));
    expect(before.at(-1)!.length).toBeLessThan(200);
    expect(before.findLast((text) => text.startsWith("// dist/"))).toMatch(
      / dist\/runtime\/node\//,
    );
  });

  it("has every declaration file that its types refer to", async () => {
    const manifest = readFileSync(join(ROOT, "package.json"), "utf8");
    // The types of ringlet/testing are those of the clients that it replaces.
    for (const peer of ["ioredis", "redis"]) {
      const link = join(installed.folder, "node_modules", peer);
      symlinkSync(join(ROOT, "node_modules", peer), link, "junction");
      onTestFinished(() => unlinkSync(link));
    }
    const entries = new Set(manifest.match(/dist\/types\/[^"]+/g));
    const checks = ["--noEmit", "--strict", "--skipDefaultLibCheck"];
    const flags = [...checks, "--module", "nodenext", "--types", "node"];
    const node = ["--typeRoots", join(ROOT, "node_modules/@types")];
    await run(process.execPath, [...TSC, ...flags, ...node, ...entries], {
      cwd: join(installed.folder, "node_modules/ringlet"),
    }).catch((error) => {
      throw new Error(error.stdout);
    });
  });

  it.each([
    // The command shares the library's files.
    ["the command", "cli/main.js", ["@assemblyscript/loader"]],
    ["ringlet/node", "lib/node.js", ["@assemblyscript/loader"]],
  ])("starts %s without the packages that are loaded on first use", (_, main, packages) => {
    const dist = join(installed.folder, "node_modules/ringlet/dist");
    const found = new Set([join(dist, main)]);
    const [imported, builtins] = [new Set<string>(), new Set<string>()];
    // A set's loop comes to what is added meanwhile.
    for (const file of found) {
      for (const [, name] of readFileSync(file, "utf8").matchAll(STATIC_IMPORT)) {
        if (name!.startsWith(".")) found.add(resolve(dirname(file), name!));
        else (name!.startsWith("node:") ? builtins : imported).add(name!);
      }
    }
    expect([...imported].sort()).toEqual(packages);
    for (const rare of ["tls", "dns"]) expect(builtins).not.toContain(`node:${rare}`);
  });

  it("passes publint", async () => {
    const pkgDir = join(installed.folder, "node_modules/ringlet");
    const { messages } = await publint({ pkgDir, strict: true, pack: false });
    expect(messages).toEqual([]);
  });

  // By default, publint and types.test.ts check the same import modes.
  it.for(breadth([], ["attw"]))(
    "has types that resolve in every supported import mode (%s)",
    async () => {
      const attw = join(ROOT, "node_modules/@arethetypeswrong/cli/dist/index.js");
      const args = [installed.tarball, "--profile", "esm-only", "--no-definitely-typed"];
      const files = ["--exclude-entrypoints", "codec.wasm", "kernel.wasm"];
      await run(process.execPath, [...WORKER_FLAGS, attw, ...args, ...files]).catch((error) => {
        throw new Error(error.stdout);
      });
    },
  );

  it("runs the example in docs/library/codec.md with the documented output", async () => {
    const page = readFileSync(join(ROOT, "docs/library/codec.md"), "utf8");
    const [, example] = /```js\n(import \{ loadCodec[\s\S]*?)```/.exec(page)!;
    writeFileSync(join(installed.folder, "example.mjs"), example!);
    const { stdout } = await run(process.execPath, ["example.mjs"], { cwd: installed.folder });
    const promised = [...example!.matchAll(/^console\.log.*; \/\/ (.*)$/gm)].map(
      ([, text]) => text,
    );
    expect(promised.length).toBeGreaterThan(0);
    expect(stdout.trimEnd().split("\n")).toEqual(promised);
  });

  it("has types that compile in a strict project without the Node.js types", async () => {
    writeFileSync(
      join(installed.folder, "user.ts"),
      'import { type Codec, loadCodec, type Token } from "ringlet/codec";\n' +
        "const codec: Codec = loadCodec();\n" +
        'export const token: Token = codec.hashKey("murmur", "user:1");\n' +
        '// @ts-expect-error: there is no such hash\ncodec.hashKey("sha", "user:1");\n',
    );
    const page = readFileSync(join(ROOT, "docs/library/collections.md"), "utf8");
    const [, guide] = /```ts\n(import \{ defineCell[\s\S]*?)```/.exec(page)!;
    writeFileSync(
      join(installed.folder, "guide.ts"),
      'import type { CollectionHost } from "ringlet/collections";\n' +
        "declare const node: CollectionHost;\n" +
        "declare function render(value: { retries: number } | undefined): void;\n" +
        `${guide}// @ts-expect-error: readers have nothing that writes\n` +
        "(await config.reader(node)).set({ retries: 1 });\n",
    );
    const flags = ["--noEmit", "--strict", "--exactOptionalPropertyTypes", "--types", ""];
    const target = [
      "--skipDefaultLibCheck",
      "--module",
      "nodenext",
      "--target",
      "es2023",
      "--lib",
      "es2023,dom,esnext.disposable",
    ];
    await run(process.execPath, [...TSC, ...flags, ...target, "user.ts", "guide.ts"], {
      cwd: installed.folder,
    }).catch((error) => {
      throw new Error(error.stdout);
    });
  });
});

// Builds and deploys the Next.js and NestJS applications of docs/cluster/frameworks.md. Runs alone.
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { freePorts } from "../system/helpers/cluster-harness.ts";
import { type RingletProcess, startRinglet } from "../system/helpers/harness.ts";
import { blocksOf } from "../system/helpers/page-shell.ts";
import { requirePackages } from "../system/helpers/programs.ts";
import { installPackage } from "./package/installed.ts";

type Env = Record<string, string>;
type Start = (env: Env) => RingletProcess;

const ROOT = join(import.meta.dirname, "../..");
const LONG = { timeout: 600_000 };
const PATIENT = { timeout: 120_000, interval: 200 };

/** Installs Ringlet, a framework's packages and the files of its recipe. */
function installRecipe(context: TestContext, packages: string, heading: string) {
  const source = realpathSync(join(requirePackages(context, packages), "node_modules"));
  const { folder, remove } = installPackage();
  onTestFinished(remove);
  // Turbopack does not follow links that leave the project.
  const filter = (path: string) => !path.endsWith("/.bin");
  cpSync(source, join(folder, "node_modules"), { recursive: true, force: false, filter });
  for (const { language, text } of blocksOf("docs/cluster/frameworks.md", heading)) {
    if (language === "sh") continue;
    const path = join(folder, /^\/\/ (\S+)/.exec(text)![1]!);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  const run = (main: string, args: readonly string[], env: Env = {}) => {
    const started = startRinglet(args, { main, cwd: folder, env });
    onTestFinished(() => void started.process.kill("SIGKILL"));
    return started;
  };
  return { folder, run };
}

async function untilReady(program: RingletProcess, port: number) {
  const url = `http://127.0.0.1:${port}`;
  const probe = async () =>
    (await fetch(`${url}/readyz`).catch(() => {}))?.ok || program.stdout + program.stderr;
  await expect.poll(probe, PATIENT).toBe(true);
  const visit = async () => (await fetch(`${url}/visits`, { method: "POST" })).json();
  return { program, visit };
}

/** Starts three instances, and replaces them all at once under continuous writes. */
async function expectDeployment(start: Start): Promise<void> {
  const ports = await freePorts(12);
  const peers = ports.slice(6).map((port) => `127.0.0.1:${port}`);
  const startAt = (i: number) => {
    const program = start({
      PORT: `${ports[i]}`,
      PEER_LISTEN: peers[i]!,
      DISCOVER: peers.slice(0, 3).join(),
      CLUSTER_SECRET: "a secret of the test cluster",
      BOOTSTRAP: i < 3 ? "3" : "",
    });
    return untilReady(program, ports[i]!);
  };
  const old = await Promise.all([0, 1, 2].map(startAt));
  let visits = 0;
  for (const { visit } of old) expect(await visit()).toEqual({ visits: ++visits });
  const added = await Promise.all([3, 4, 5].map(startAt));
  for (const { program } of old) program.process.kill("SIGTERM");
  while (
    old.some(({ program }) => (program.process.exitCode ?? program.process.signalCode) === null)
  ) {
    expect(await added[visits % 3]!.visit()).toEqual({ visits: ++visits });
    await sleep(50);
  }
  const stderr = expect.not.stringMatching(/Ringlet: |Error|RINGLET_NEXT_SIGNALS/);
  for (const { program } of old) expect(await program.ended).toMatchObject({ code: 0, stderr });
  for (const { visit } of added) expect(await visit()).toEqual({ visits: ++visits });
  for (const { program } of added) program.process.kill("SIGKILL");
}

function installNext(context: TestContext) {
  const { folder, run } = installRecipe(context, "bundlers-full", "Next.js");
  const main = join(folder, "node_modules/next/dist/bin/next");
  const next = (command: string, env: Env) =>
    run(main, command === "build" ? [command] : [command, "-H", "127.0.0.1"], {
      NEXT_TELEMETRY_DISABLED: "1",
      NODE_ENV: command === "dev" ? "development" : "production",
      ...env,
    });
  return { folder, next };
}

it("Next.js keeps the data through a build and a deployment", LONG, async (context) => {
  const { folder, next } = installNext(context);
  expect(await next("build", {}).ended).toMatchObject({ code: 0 });
  await expectDeployment((env) => next("start", { ...env, NEXT_MANUAL_SIG_HANDLE: "true" }));

  // Next.js reads this file too late.
  writeFileSync(join(folder, ".env"), "NEXT_MANUAL_SIG_HANDLE=true\n");
  const [port, peer] = await freePorts(2);
  const unprepared = next("start", {
    PORT: `${port}`,
    PEER_LISTEN: `127.0.0.1:${peer}`,
    DISCOVER: `127.0.0.1:${peer}`,
    CLUSTER_SECRET: "a secret of the test cluster",
  });
  await expect.poll(() => unprepared.stderr, PATIENT).toContain("the instance did not start");
});

it("next dev needs no cluster, and keeps the data through a reload", LONG, async (context) => {
  const { folder, next } = installNext(context);
  const [port] = await freePorts(1);
  const program = next("dev", { PORT: `${port}` });
  // SIGTERM lets `next dev` stop its server process.
  onTestFinished(async () => void (program.process.kill("SIGTERM") && (await program.ended)));
  const { visit } = await untilReady(program, port!);
  let visits = 0;
  const loaded = join(folder, "reloaded");
  expect(await visit()).toEqual({ visits: ++visits });
  appendFileSync(
    join(folder, "lib/ringlet.js"),
    `(await import("node:fs")).writeFileSync(${JSON.stringify(loaded)}, "");\n`,
  );
  do expect(await visit()).toEqual({ visits: ++visits });
  while (!existsSync(loaded));
  expect(await visit()).toEqual({ visits: ++visits });
});

it("NestJS keeps the data through a build and a deployment", LONG, async (context) => {
  const { folder, run } = installRecipe(context, "nest-full", "NestJS");
  const compilerOptions = {
    module: "nodenext",
    target: "es2023",
    strict: true,
    skipLibCheck: true,
    experimentalDecorators: true,
    emitDecoratorMetadata: true,
    types: ["node"],
    typeRoots: [join(ROOT, "node_modules/@types")],
    rootDir: "src",
    outDir: "dist",
  };
  writeFileSync(
    join(folder, "tsconfig.json"),
    JSON.stringify({ compilerOptions, include: ["src"] }),
  );
  const build = run(join(ROOT, "node_modules/typescript/bin/tsc"), []);
  expect(await build.ended).toMatchObject({ code: 0, stdout: "" });
  await expectDeployment((env) => run(join(folder, "dist/main.js"), [], env));
});

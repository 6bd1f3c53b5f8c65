// One owner for each data directory, and no shared port under node:cluster.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { freePorts } from "../helpers/cluster-harness.ts";
import { startNode } from "../helpers/harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { newDirectory } from "../helpers/killed-under-load.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const script = (name: string) => fileURLToPath(new URL(name, import.meta.url));

async function startCandidate(TMPDIR: string) {
  mkdirSync(TMPDIR);
  const child = spawn(process.execPath, [script("candidate.mjs")], {
    env: { ...process.env, TMPDIR },
    stdio: ["pipe", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  await lines.next();
  const lock = async (kind: string, directory: string) => {
    child.stdin.write(`${kind} ${directory}\n`);
    return (await lines.next()).value as string;
  };
  return { child, lock };
}

/**
 * Four processes with different TMPDIRs race for directories whose owner was killed. Returns their
 * answers.
 */
async function race(kind: "real" | "control", nameBytes: number): Promise<string[][]> {
  const root = dirname(await newDirectory());
  const directories = Array.from({ length: 12 }, (_, i) =>
    join(root, `${i}`.padEnd(nameBytes, "x")),
  );
  const [killed, ...candidates] = await Promise.all(
    [0, 1, 2, 3, 4].map((i) => startCandidate(join(root, `t${i}`))),
  );
  for (const directory of directories) {
    mkdirSync(directory);
    expect(await killed!.lock(kind, directory)).toBe("owner");
  }
  killed!.child.kill("SIGKILL");
  await once(killed!.child, "exit");
  const rounds: string[][] = [];
  for (const directory of directories) {
    rounds.push((await Promise.all(candidates.map(({ lock }) => lock(kind, directory)))).sort());
  }
  return rounds;
}

describe("processes that race for a directory after a crash", () => {
  it.each([4, 120])("have exactly one winner, with a name of %i bytes", async (nameBytes) => {
    for (const answers of await race("real", nameBytes)) {
      expect(answers).toEqual(["DATA_IN_USE", "DATA_IN_USE", "DATA_IN_USE", "owner"]);
    }
  });

  it("negative control: have several winners if they take over one socket", async () => {
    const owners = (await race("control", 4)).map(
      (answers) => answers.filter((answer) => answer === "owner").length,
    );
    expect(Math.max(...owners)).toBeGreaterThan(1);
  });
});

it("a directory whose owner is stopped is refused with a message", async () => {
  const data = await newDirectory();
  const owner = await startNode({ flags: ["--data", data] });
  owner.process.kill("SIGSTOP");
  const second = await runInProcess(["serve", "--listen", "127.0.0.1:0", "--data", data]);
  owner.process.kill("SIGCONT");
  expect(second).toMatchObject({ code: 2, stderr: expect.stringContaining("stopped or busy") });
});

describe("of two workers", () => {
  async function results(kind: string, options: object): Promise<unknown> {
    const args = [script("workers.mjs"), kind, JSON.stringify(options)];
    return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
  }

  it.each(["cluster", "threads"])("only one gets a directory: %s", async (kind) => {
    const options = { listen: "127.0.0.1:0", data: await newDirectory() };
    const advice = kind === "threads" ? /another thread.*its URL$/ : /its own directory$/;
    expect(await results(kind, options)).toMatchObject([
      { code: "DATA_IN_USE", message: expect.stringMatching(advice) },
      { code: "started" },
    ]);
  });

  it("only one gets a port under node:cluster", async () => {
    const [port] = await freePorts(1);
    expect(await results("cluster", { listen: `127.0.0.1:${port}` })).toEqual([
      { code: "LISTEN_IN_USE", message: expect.stringContaining("node:cluster") },
      { code: "started" },
    ]);
  });
});

it("a data directory and its files become private, even if they were readable before", async () => {
  const data = await newDirectory();
  const flags = ["--data", data, "--strict", "1"];
  const paths = () => [data, ...readdirSync(data).map((name) => join(data, name))];
  const readable = () => paths().filter((path) => (statSync(path).mode & 0o077) !== 0);
  await (await serveInProcess({ flags })).stop();
  expect(paths()).toContain(join(data, "ringlet.mdb"));
  expect(readable()).toEqual([]);
  for (const path of paths()) chmodSync(path, 0o755);
  await (await serveInProcess({ flags })).stop();
  expect(readable()).toEqual([]);
});

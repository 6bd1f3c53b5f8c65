// Kills and restarts a member while redis-benchmark writes at quorum, once with its data directory
// and once without.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { type ClusterMember, places, startCluster } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";

const QUORUM = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
/** How long there is load before and after each event, in ms. */
const LOADED_MS = 1500;

/**
 * Sets keys without a pause until the returned function is called, which resolves to how it ended:
 * by itself only where a reply was an error.
 */
function load(program: string, { port }: ClusterMember): () => Promise<unknown> {
  const flags = ["-p", port, "-q", "-t", "set", "-d", 100, "-r", 100_000, "-n", 2_000_000_000];
  const child = spawn(program, flags.map(String), { stdio: ["ignore", "ignore", "pipe"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  let complaints = "";
  child.stderr.on("data", (text) => {
    complaints += text;
  });
  const closed = once(child, "close");
  return async () => {
    child.kill("SIGTERM");
    const [, signal] = await closed;
    return { signal, complaints };
  };
}

it.for(["with its disk", "with an empty disk"])(
  "a member that is killed under load and restarted %s catches up, and no client gets an error",
  async (how, context) => {
    const program = requireProgram(context, "redis-benchmark");
    const folder = await mkdtemp(join(tmpdir(), "ringlet-ring-"));
    onTestFinished(() => rm(folder, { recursive: true, force: true }));
    const dataOf = (index: number) => join(folder, `node${index}`);
    const cluster = await startCluster({
      places: places(3),
      flags: QUORUM,
      flagsOf: (index) => ["--data", dataOf(index)],
    });
    await cluster.ready();
    const [one, , three] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
    const end = load(program, one);
    await wait(LOADED_MS);
    await three.kill();
    await wait(LOADED_MS);
    if (how === "with an empty disk") await rm(dataOf(2), { recursive: true });
    await three.start();
    await three.ready();
    await wait(LOADED_MS);
    expect(await end()).toEqual({ signal: "SIGTERM", complaints: "" });
    await cluster.equal();
    const [size] = await three.sendAtOne(["DBSIZE"]);
    expect(Number(size!.slice(1))).toBeGreaterThan(1000);
  },
);

const wait = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

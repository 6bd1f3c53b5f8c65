// Runs the entry point of the Dockerfile's target "redis" as a plain process. A temporary directory
// stands for /data, and a variable replaces port 6379 and the wildcard address.
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { onTestFailed, onTestFinished } from "vitest";
import { CHILD_FLAGS } from "../../v8-flags.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { until } from "../helpers/until.ts";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
const MAIN = join(ROOT, "dist/cli/main.js");

export const IS_ROOT = process.getuid?.() === 0;

/** False on Windows, and if the image's user cannot read the checkout, as below /root. */
export const CAN_RUN =
  process.platform !== "win32" &&
  (!IS_ROOT || spawnSync(process.execPath, [MAIN, "-v"], { uid: 999, gid: 999 }).status === 0);

interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** The `user` of the Compose file. */
  readonly uid?: number;
}

/** Returns a container's volume and programs. They are deleted when the test finishes. */
export async function container() {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "ringlet-image-")));
  const [bin, data] = [join(root, "bin"), join(root, "data")];
  fs.chmodSync(root, 0o755);
  fs.mkdirSync(data, 0o755);
  fs.cpSync(join(ROOT, "deploy/redis-image"), bin, { recursive: true });
  fs.symlinkSync("redis-server", join(bin, "valkey-server"));
  const node = [process.execPath, ...CHILD_FLAGS, MAIN].map((word) => `'${word}'`).join(" ");
  fs.writeFileSync(join(bin, "ringlet"), `#!/bin/sh\nexec ${node} "$@"\n`, { mode: 0o755 });
  const port = String((await freePorts(1))[0]);
  const base = {
    PATH: `${bin}:${process.env.PATH}`,
    RINGLET_LISTEN: `127.0.0.1:${port}`,
  };
  const stops: (() => Promise<unknown>)[] = [];
  onTestFinished(async () => {
    await Promise.all(stops.map((stop) => stop()));
    fs.rmSync(root, { recursive: true });
  });

  /** Starts `command`, and resolves when the server is ready or has exited. */
  async function run(command: readonly string[], { env, uid }: RunOptions = {}) {
    const options = { cwd: data, env: { ...base, ...env }, uid, gid: uid, detached: true };
    const child = spawn(join(bin, "docker-entrypoint.sh"), command, options);
    let output = "";
    let hasEnded = false;
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (text) => (output += text));
    const code = once(child, "close").then(([code]): number | null => {
      hasEnded = true;
      return code;
    });
    stops.push(() => {
      // A shell may have started the server as its child.
      if (!hasEnded) process.kill(-child.pid!, "SIGKILL");
      return code;
    });
    onTestFailed(() => console.error(output));
    await until(() => hasEnded || output.includes("Ready to accept connections"));
    return {
      pid: child.pid!,
      code,
      log: () => output,
      /** Signals only the first process, as Docker does, and resolves to its exit code. */
      async stop(signal: NodeJS.Signals = "SIGTERM") {
        const exit = once(child, "exit");
        child.kill(signal);
        return (await exit)[0] === null ? null : code;
      },
    };
  }

  /** Runs a health check, such as `redis-cli ping`, and resolves to its output. */
  async function exec(line: string, env: RunOptions["env"] = {}): Promise<string> {
    const script = line.replace(/(redis|valkey)-cli/g, `$& -p ${port}`);
    const options = { env: { ...base, ...env } };
    return (await promisify(execFile)("sh", ["-c", script], options)).stdout.trim();
  }

  return { root, data, port, run, exec };
}

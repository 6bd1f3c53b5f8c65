// Runs HAProxy with deploy/haproxy.cfg until the test finishes.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { onTestFailed, onTestFinished, type TestContext } from "vitest";
import { type Addresses, haproxyConfig } from "../../../bench/client-failover/one-url/haproxy.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";

export const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/**
 * Resolves when HAProxy accepts clients, to its port. `more` is appended to the file. `webBind` is
 * the variable WEB_BIND.
 */
export async function startHaproxy(
  context: TestContext,
  { webBind, ...addresses }: Omit<Addresses, "port"> & { readonly webBind?: string },
  more = "",
) {
  const program = requireProgram(context, "haproxy");
  const [port] = (await freePorts(1)) as [number];
  const folder = mkdtempSync(join(tmpdir(), "ringlet-haproxy-"));
  const file = join(folder, "haproxy.cfg");
  writeFileSync(file, haproxyConfig(ROOT, { ...addresses, port }) + more);
  // With -dW, a warning about the file is an error.
  const child = spawn(program, ["-db", "-dW", "-f", file], {
    stdio: ["ignore", "ignore", "pipe"],
    env: { ...process.env, WEB_BIND: webBind },
  });
  let log = "";
  child.stderr.on("data", (text) => {
    log += text;
  });
  onTestFailed(() => console.error(log));
  onTestFinished(async () => {
    if (child.kill("SIGKILL")) await once(child, "exit");
    rmSync(folder, { recursive: true });
  });
  const isOpen = () => {
    const socket = connect(port, "127.0.0.1");
    return once(socket, "connect")
      .then(Boolean, () => false)
      .finally(() => socket.destroy());
  };
  await until(isOpen, () => log);
  return port;
}

// Runs the commands of the files in deploy/ without a container engine or systemd. A loopback
// address stands for each member's host, and a temporary directory for its volume.
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { expect, onTestFailed, onTestFinished } from "vitest";
import { freePorts } from "./cluster-harness.ts";
import type { DeployedMember } from "./deploy-files.ts";
import { type RingletProcess, startRinglet } from "./harness.ts";
import { until } from "./until.ts";

interface StartOptions {
  /** The program of another release. */
  readonly main?: string;
  readonly flags?: readonly string[];
  /** Other arguments and variables, with the same address and volume. */
  readonly as?: DeployedMember;
}

/** Gives each member an address and a directory, and returns functions that operate it. */
export async function onLoopback(members: readonly DeployedMember[]) {
  // The files use fixed ports. A reserved port number makes the addresses unique to this test.
  const [unique] = (await freePorts(1)) as [number];
  const addressOf = (i: number) => `127.${unique >> 8}.${unique & 255}.${i + 1}`;
  const root = mkdtempSync(join(tmpdir(), "ringlet-deploy-"));
  const processes: RingletProcess[] = [];
  onTestFailed(() => console.error(processes.map(({ stderr }) => stderr).join("\n")));
  onTestFinished(async () => {
    for (const { process } of processes) process.kill("SIGKILL");
    await Promise.all(processes.map(({ ended }) => ended));
    rmSync(root, { recursive: true });
  });

  return members.map((member, i) => {
    const [address, volume] = [addressOf(i), mkdtempSync(join(root, "volume-"))];
    const local = (text: string) =>
      members
        .reduce((result, { host }, j) => result.replaceAll(host, addressOf(j)), text)
        .replace(/^(0\.0\.0\.0|127\.0\.0\.1)\b/, address)
        .replace(/^\/tmp\//, `${root}/${i}-`)
        .replace(member.volume, volume);
    const envOf = ({ env }: DeployedMember) =>
      Object.fromEntries(Object.entries(env).map(([name, value]) => [name, local(value)]));
    const env = envOf(member);
    const checks = (member.probes ?? []).map(
      (probe) => async () => (await fetch(`http://${address}:${probe}`)).ok,
    );
    const { healthCheck } = member;
    if (healthCheck !== undefined) {
      checks.push(() => promisify(execFile)(process.execPath, healthCheck, { env }).then(Boolean));
    }
    return {
      address,
      volume,
      /** Starts the member, and resolves when its ports are open. */
      async start({ main, flags = [], as = member }: StartOptions = {}) {
        const options = {
          env: envOf(as),
          cwd: root,
          hasDefaultStorage: true,
          ...(main && { main }),
        };
        const started = startRinglet([...as.args.map(local), ...flags], options);
        processes.push(started);
        await until(() => started.stdout !== "" || started.process.exitCode !== null);
        expect(started.stdout).toContain(`ready on ${address}:${member.clientPort}`);
        return started;
      },
      async isHealthy() {
        const results = await Promise.all(checks.map((check) => check().catch(() => false)));
        return results.every(Boolean);
      },
      async send(password: string, command: string, ...args: string[]) {
        const options = { password, enableReadyCheck: false, retryStrategy: null };
        const client = new Redis(member.clientPort, address, options).on("error", () => {});
        return client.call(command, ...args).finally(() => client.disconnect());
      },
    };
  });
}

// Cuts the power of ext4 file systems during writes. The servers run beside the machine, in its
// network, because the machine has no loop devices.
import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { expect, it, onTestFailed, onTestFinished } from "vitest";
import { sh } from "../whole-system/shell.ts";
import { Load } from "./load.ts";
import { CLUSTER_SECRET, HOST_FOLDER, PASSWORD } from "./machine.ts";

const CUTS = 5;
const HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];

/** A computer with one disk, which runs one server. */
class Computer {
  readonly #folder = mkdtempSync(`${HOST_FOLDER}/computer-`);
  readonly #host: string;
  readonly #flags: string[];
  #server?: { process: ChildProcess; closed: Promise<unknown> };
  #log = "";

  constructor(host: string, flags: string[]) {
    this.#host = host;
    this.#flags = flags;
    onTestFailed(() => console.log(`The log of ${host}:\n${this.#log}`));
    onTestFinished(() => this.cutPower());
  }

  async format(): Promise<void> {
    await this.#sh("mkdir disk; truncate --size 1G image; mkfs.ext4 -q image");
  }

  /** Mounts the disk, and starts the server with a new boot ID. */
  async boot(): Promise<void> {
    await this.#sh("mount -o loop image disk");
    const bootId = `${this.#folder}/boot_id`;
    writeFileSync(bootId, `${randomUUID()}\n`);
    const script = 'mount --bind "$0" /proc/sys/kernel/random/boot_id; exec "$@"';
    const serve = [
      ...[process.execPath, "bin/ringlet.mjs", "serve", "--data", `${this.#folder}/disk/data`],
      ...["--bind", this.#host, "--stats-listen", `${this.#host}:22222`, ...this.#flags],
    ];
    const secret = this.#flags.includes("--peers") && { RINGLET_CLUSTER_SECRET: CLUSTER_SECRET };
    const child = spawn("unshare", ["--mount", "sh", "-ec", script, bootId, ...serve], {
      env: { PATH: process.env.PATH, RINGLET_REQUIREPASS: PASSWORD, ...secret },
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (text) => {
        this.#log += text;
      });
    }
    this.#server = { process: child, closed: once(child, "close") };
  }

  async ready(): Promise<void> {
    await expect.poll(async () => (await fetch(`http://${this.#host}:22222/readyz`)).ok).toBe(true);
  }

  /**
   * Kills the server, and discards everything that it has not synced. The order matters: ext4 can
   * report success for a sync that its shutdown interrupts.
   */
  async cutPower(): Promise<void> {
    if (this.#server === undefined) return;
    this.#server.process.kill("SIGKILL");
    await this.#server.closed;
    this.#server = undefined;
    // Without its mount, the folder would belong to the host's file system, which must not shut down.
    await this.#sh(`losetup --associated image --noheadings --output NAME |
      grep -qxF "$(findmnt --noheadings --output SOURCE --target disk)"
      xfs_io -x -c shutdown disk
      umount disk`);
  }

  #sh(script: string): Promise<string> {
    return sh(script, ["env", "--chdir", this.#folder]);
  }
}

/** Cuts the power of all computers at once, several times. Returns the writes that were lost. */
async function lostInPowerCuts(count: number, flags: string): Promise<string[]> {
  const computers = HOSTS.slice(0, count).map((host) => new Computer(host, flags.split(" ")));
  const all = async (step: keyof Computer) => {
    await Promise.all(computers.map((computer) => computer[step]()));
  };
  for (const step of ["format", "boot", "ready"] as const) await all(step);
  const load = await Load.start(`redis://:${PASSWORD}@${HOSTS[0]}:8102`, 1);
  for (let cut = 0; cut < CUTS; cut++) {
    await load.progress(100);
    for (const step of ["cutPower", "boot", "ready"] as const) await all(step);
  }
  await load.progress();
  return await load.lost();
}

it.for([
  ["a standalone node with --fsync always", 1, "--fsync always"],
  ["a strict cluster", 3, `--peers ${HOSTS}`],
  ["a ring with --fsync always", 3, `--peers ${HOSTS} --strict no --fsync always`],
] as const)("%s loses no acknowledged write", async ([, count, flags]) => {
  expect(await lostInPowerCuts(count, flags)).toEqual([]);
});

// This is also the negative control: it shows that a cut discards writes, and that Load notices it.
it("a standalone node with --fsync everysec loses writes, and always starts again", async () => {
  expect(await lostInPowerCuts(1, "--fsync everysec")).not.toEqual([]);
});

// Runs nodes whose file calls fail on request, and checks that they lose no acknowledged write.
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { expect, onTestFinished } from "vitest";
import { ClusterMember, freePorts, places, planMembers } from "../helpers/cluster-harness.ts";
import type { NodeOptions } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";

type Kind = "open" | "read" | "write" | "sync" | "rename" | "unlink" | "readdir" | "stat";

export interface Fault {
  readonly kinds: readonly Kind[];
  readonly code: string;
  /** The number of matching calls that succeed first. */
  readonly skip?: number;
  readonly isOnce?: boolean;
}

export const NO_DESCRIPTORS: Fault = { kinds: ["open", "readdir"], code: "EMFILE" };

const STRICT = ["--strict", "all"];
/** `snapshot` matches the files of which a working node keeps writing new ones. */
const MODES = {
  standalone: { members: 0, flags: [], snapshot: /^table-\d+$/ },
  ring: { members: 3, flags: [], snapshot: /^table-\d+$/ },
  strict: { members: 3, flags: STRICT, snapshot: /^strict-state-\d+$/ },
  "sole strict": { members: 1, flags: STRICT, snapshot: /^strict-state-\d+$/ },
  shards: {
    members: 3,
    flags: [...STRICT, "--strict-shards", "yes"],
    snapshot: /^strict-state-\d+$/,
  },
  home: { members: 0, flags: ["--bucket-sync", "always"], snapshot: /^log./ },
};
export type Mode = keyof typeof MODES;

const PRELOAD = fileURLToPath(new URL("failing-calls.cjs", import.meta.url));
const DISK_FLAGS = ["--fsync", "always", "--rewrite-min", "64kb", "--disk-reserve", "1mb"];
/** Each write is accompanied by this value, so that snapshots become due. */
const FILLER = "x".repeat(100_000);

class Machine extends ClusterMember {
  readonly data: string;

  constructor(data: string, mode: Mode, port: number, options: NodeOptions) {
    const env = { FAULT_ROOT: data, FAULT_RULE: `${data}.rule`, FAULT_EVENTS: `${data}.events` };
    const storage =
      mode === "home" ? ["--bucket", pathToFileURL(data).href] : ["--data", data, ...DISK_FLAGS];
    super(port, 0, {
      flags: [...options.flags!, ...storage, ...MODES[mode].flags],
      env: { ...options.env, ...env },
      nodeFlags: ["--require", PRELOAD],
    });
    this.data = data;
    mkdirSync(data);
    appendFileSync(env.FAULT_EVENTS, "");
    this.inject(undefined);
  }

  inject(fault: Fault | undefined): void {
    appendFileSync(`${this.data}.rule`, `${JSON.stringify(fault ?? {})}\n`);
  }

  events(type: "hit" | "repeated sync"): string[] {
    const lines = readFileSync(`${this.data}.events`, "utf8").split("\n");
    return lines.filter((line) => line.startsWith(type));
  }
}

export class Machines {
  readonly all: readonly Machine[];
  readonly acknowledged: string[] = [];
  readonly #users: string[] = [];
  readonly #mode: Mode;
  #writes = 0;

  static async plan(mode: Mode): Promise<Machines> {
    const folder = mkdtempSync(join(tmpdir(), "ringlet-faults-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const { members } = MODES[mode];
    const [clients = 0] = await freePorts(1);
    const flags = ["--listen", `127.0.0.1:${clients}`, "--stats-listen", "127.0.0.1:0"];
    const plans =
      members === 0
        ? [{ clients, node: { flags } }]
        : await planMembers({ places: places(members) });
    return new Machines(
      mode,
      plans.map((plan, at) => new Machine(join(folder, `${at}`), mode, plan.clients, plan.node)),
    );
  }

  private constructor(mode: Mode, all: readonly Machine[]) {
    this.#mode = mode;
    this.all = all;
  }

  async start(): Promise<void> {
    await Promise.all(this.all.map((machine) => machine.start()));
    await this.#serves();
  }

  async kill(): Promise<void> {
    await Promise.all(this.all.map((machine) => machine.kill()));
  }

  /** Writes a new key, and resolves to true if that was acknowledged. */
  async write(machine = this.all[this.#writes % this.all.length]!): Promise<boolean> {
    const key = `key-${this.#writes++}`;
    // Users are stored in the records file, whose calls can fail only on a standalone node.
    const ofUser = this.#mode === "standalone" ? [["ACL", "SETUSER", key]] : [];
    const [reply, , userReply] = await machine
      .send(["SET", key, key], ["SET", "filler", FILLER], ...ofUser)
      .catch(() => []);
    if (userReply === "+OK\r\n") this.#users.push(key);
    if (reply !== "+OK\r\n") return false;
    this.acknowledged.push(key);
    return ofUser.length === 0 || userReply === reply;
  }

  /** Returns the acknowledged keys that some node does not return. */
  async lost(): Promise<string[]> {
    const keys = [...this.acknowledged];
    const lost = new Set<string>();
    for (const machine of this.all) {
      let replies: string[] = [];
      await until(async () => {
        replies = await machine.send(...keys.map((key) => ["GET", key]));
        return replies.every((reply) => reply.startsWith("$"));
      });
      for (const [at, key] of keys.entries()) {
        if (replies[at] !== `$${key.length}\r\n${key}\r\n`) lost.add(key);
      }
    }
    return [...lost];
  }

  /**
   * Injects a fault into all nodes under load, until each has hit it and `meanwhile` has finished.
   * Then waits until the same processes accept writes again.
   */
  async failWhileRunning(fault: Fault, meanwhile?: () => Promise<unknown>): Promise<void> {
    const before = this.all.map((machine) => machine.events("hit").length);
    for (const machine of this.all) machine.inject(fault);
    const writes: Promise<unknown>[] = [];
    const load = setInterval(() => writes.push(this.write()), 100);
    try {
      await until(
        () => this.all.every((machine, at) => machine.events("hit").length > before[at]!),
        () => `${JSON.stringify(fault)} was not hit`,
      );
      await meanwhile?.();
    } finally {
      clearInterval(load);
    }
    for (const machine of this.all) machine.inject(undefined);
    await Promise.all(writes);
    await this.#serves();
  }

  /**
   * Restarts the first node with a fault. The node must name the error and exit, or recover. Resolves
   * to false if the start made too few calls to hit the fault.
   */
  async failAtStart(fault: Fault): Promise<boolean> {
    const machine = this.all[0]!;
    await machine.kill();
    const before = machine.events("hit").length;
    machine.inject(fault);
    const output = await machine.start().catch((error: Error) => error.message);
    machine.inject(undefined);
    const [hit] = machine.events("hit").slice(before);
    if (output === undefined) expect.soft(machine.log, hit).not.toMatch(FALSE_DIAGNOSIS);
    else {
      expect.soft(output, hit).toMatch(/exit code [12]\)/);
      expect.soft(output, hit).toContain(fault.code);
      expect.soft(output, hit).not.toMatch(FALSE_DIAGNOSIS);
      await machine.start();
      expect.soft(machine.log, hit).not.toMatch(FALSE_DIAGNOSIS);
    }
    await this.#serves();
    return hit !== undefined;
  }

  /** Waits until each node has written another snapshot. */
  async compacts(): Promise<void> {
    const snapshots = ({ data }: Machine) =>
      readdirSync(data, { recursive: true, encoding: "utf8" }).filter((name) =>
        MODES[this.#mode].snapshot.test(name),
      );
    const before = this.all.map(snapshots);
    await until(async () => {
      await this.write();
      return this.all.every((one, at) =>
        snapshots(one).some((name) => !before[at]!.includes(name)),
      );
    });
  }

  /** Kills and restarts all nodes, and checks what they have stored. */
  async verify(): Promise<void> {
    await this.kill();
    await this.start();
    expect(await this.lost()).toEqual([]);
    for (const machine of this.all) {
      const [users] = await machine.send(["ACL", "USERS"]);
      expect(this.#users.filter((name) => !users!.includes(`\n${name}\r`))).toEqual([]);
      expect(machine.log).not.toMatch(FALSE_DIAGNOSIS);
      expect(machine.events("repeated sync")).toEqual([]);
    }
  }

  async #serves(): Promise<void> {
    for (const machine of this.all) {
      await machine.ready();
      await until(
        () => this.write(machine),
        () => `a node accepts no writes:\n${machine.log}`,
      );
    }
  }
}

/** Matches a stack trace, and reports of damage that a failed call does not justify. */
const FALSE_DIAGNOSIS = /\n\s+at |damaged|(is|are) missing|lost its power|accept-data-loss/;

// A hosting platform for one deployment: it starts, stops and kills the instances, and has their bucket.
import type { TestContext } from "vitest";
import { Random } from "../../../../src/sim/random.ts";
import { SEED } from "../../../seed.ts";
import { freePorts } from "../../helpers/cluster-harness.ts";
import type { RingletProcess } from "../../helpers/harness.ts";
import { until } from "../../helpers/until.ts";
import { FaultyProxy } from "../faulty-proxy.ts";
import { Site } from "../nodes.ts";
import { ENVIRONMENT, type S3Server } from "../s3-servers.ts";
import type { Audit, Crash } from "./audit.ts";
import { Clients } from "./clients.ts";

/** A way to run Ringlet with a bucket. */
export interface Deployment {
  readonly name: string;
  /** True if no acknowledged write may be lost, and histories must be linearizable. */
  readonly isSynchronous: boolean;
  /** True if an operator must restore the bucket after all instances and disks are lost. */
  readonly isBackup: boolean;
  readonly instances: number;
  /** Returns the flags of `ringlet serve`, apart from --listen and --bucket. */
  flags(place: Place): readonly string[] | Promise<readonly string[]>;
  readonly variables?: Readonly<Record<string, string>>;
  /** The ways to replace an instance, which the rounds use in turn. */
  readonly rollouts: readonly Rollout[];
}

export interface Place {
  /** The instance's number, which its replacement inherits, and the directory for that number. */
  readonly index: number;
  readonly disk: string;
  /** An address for each instance number, at which the members of a cluster reach each other. */
  readonly peers: readonly string[];
  /** True if the platform waits for this instance before it stops the one that it replaces. */
  readonly startsFirst: boolean;
}

export type Rollout = (platform: Platform, old: Instance) => Promise<void>;

export interface Instance extends RingletProcess {
  readonly index: number;
  readonly port: number;
  /** Rejects if the process exits first. */
  readonly ready: Promise<void>;
  state: "starting" | "ready" | "frozen" | "exited";
}

const GRACE_MS = 10_000;

export class Platform {
  readonly deployment: Deployment;
  readonly proxy: FaultyProxy;
  readonly random: Random;
  readonly clients: Clients;
  readonly audits: Audit[] = [];
  readonly peers: readonly string[];
  readonly #context: TestContext;
  readonly #site: Site;
  readonly #instances: Instance[] = [];
  #bucket: string;
  /** How often all disks have been lost. */
  #losses = 0;

  /** Returns a platform with an empty bucket. It stops all processes when the test finishes. */
  static async open(context: TestContext, server: S3Server, deployment: Deployment) {
    const seed = `${SEED}/${deployment.name}/${context.task.name}`;
    const proxy = await FaultyProxy.start(context, server, seed);
    const bucket = await server.freshBucket(proxy.endpoint);
    const peers = (await freePorts(deployment.instances)).map((port) => `127.0.0.1:${port}`);
    return new Platform(context, deployment, proxy, bucket, peers, seed);
  }

  private constructor(
    context: TestContext,
    deployment: Deployment,
    proxy: FaultyProxy,
    bucket: string,
    peers: readonly string[],
    seed: string,
  ) {
    this.#context = context;
    this.deployment = deployment;
    this.proxy = proxy;
    this.#bucket = bucket;
    this.peers = peers;
    this.random = new Random(seed);
    const ports = () => this.serving.map(({ port }) => port);
    this.clients = new Clients(ports, this.random, deployment.isSynchronous);
    this.#site = new Site(context);
    // A client may be waiting for an instance, which the site kills afterwards.
    context.onTestFinished(() => void this.clients.stop());
    context.onTestFailed(() => {
      const logs = this.#instances.slice(-4).map(({ port, stderr }) => `port ${port}:\n${stderr}`);
      console.error(logs.join("\n"));
    });
  }

  get serving(): Instance[] {
    return this.#instances.filter(({ state }) => state === "ready");
  }

  /** Starts an instance, without waiting for it. */
  async start(index: number, startsFirst = false): Promise<Instance> {
    const [port] = await freePorts(1);
    const disk = this.#site.path(`disk-${this.#losses}-${index}`);
    const flags = await this.deployment.flags({ index, disk, peers: this.peers, startsFirst });
    const args = ["serve", "--listen", `127.0.0.1:${port}`, "--bucket", this.#bucket, ...flags];
    const env = { ...ENVIRONMENT, ...this.deployment.variables };
    const started = this.#site.spawn(args, { env });
    const ready = new Promise<void>((resolve, reject) => {
      started.process.stdout!.on("data", () => {
        if (instance.state !== "starting" || !started.stdout.includes("ready on")) return;
        instance.state = "ready";
        resolve();
      });
      void started.ended.then(({ code, stderr }) => {
        instance.state = "exited";
        reject(new Error(`an instance has exited with ${code}:\n${stderr}`));
      });
    });
    ready.catch(() => {});
    const instance: Instance = Object.assign(started, { index, port, ready, state: "starting" });
    this.#instances.push(instance);
    return instance;
  }

  /** Starts all instances, without waiting for them. */
  launch(): Promise<Instance[]> {
    const { instances: length } = this.deployment;
    return Promise.all(Array.from({ length }, (_, index) => this.start(index)));
  }

  async startAll(): Promise<void> {
    await Promise.all((await this.launch()).map(({ ready }) => ready));
  }

  /** Waits for the writer, and returns INFO. A backup protects nothing before its first snapshot. */
  async untilCurrent(also = ""): Promise<string> {
    let info = "";
    const isCurrent = async () => {
      info = String(await this.clients.require("INFO", "persistence"));
      return info.includes("bucket_state:current") && info.includes(also);
    };
    await until(isCurrent, () => info);
    return info;
  }

  /** Returns the instance that has the data. Standbys forward INFO to it. */
  async owner(): Promise<Instance> {
    const info = String(await this.clients.require("INFO", "server"));
    const owner = this.serving.find(({ process }) => info.includes(`process_id:${process.pid}\r`));
    if (owner === undefined) throw new Error(`no instance is the owner:\n${info}`);
    return owner;
  }

  /** Sends SIGTERM, and requires a clean exit within the grace period. */
  async terminate({ process, ended }: Instance): Promise<void> {
    process.kill("SIGTERM");
    const timer = setTimeout(() => process.kill("SIGKILL"), GRACE_MS);
    const { code, signal, stderr } = await ended;
    clearTimeout(timer);
    this.#context.expect(signal ?? code, stderr).toBe(0);
  }

  /** Replaces the instances, one at a time. */
  async deploy(rollout: Rollout): Promise<void> {
    for (const old of this.serving) await rollout(this, old);
  }

  /** Kills all instances at once, and stops the clients. Resolves to the time of the signals. */
  async killAll(): Promise<number> {
    for (const { process } of this.#instances) process.kill("SIGKILL");
    const at = performance.now();
    await Promise.all([this.clients.stop(), ...this.#instances.map(({ ended }) => ended)]);
    return at;
  }

  /** Starts all instances with new disks, as the manual says. None may be running. */
  async recoverFromBucket(): Promise<void> {
    this.#losses++;
    if (this.deployment.isBackup) {
      const target = this.#bucket.replace(/[^/]*\?/, `restored-${this.#losses}?`);
      const command = ["bucket", "restore", this.#bucket, "--to", target];
      const { code, stderr } = await this.#site.spawn(command, { env: ENVIRONMENT }).ended;
      this.#context.expect(code, stderr).toBe(0);
      this.#bucket = target;
    }
    await this.startAll();
  }

  /** Stops the clients, and requires that the data agrees with their history. */
  async audit(crash?: Crash): Promise<Audit> {
    await this.clients.stop();
    const result = await this.clients.audit(crash);
    this.#context.expect(result.violations).toEqual([]);
    this.audits.push(result);
    return result;
  }
}

/**
 * Creates and deletes ACL users at random members, while members are cut off and restarted. A
 * minority of the members has no disk, so every acknowledged change must survive.
 */
import { usersOf } from "../../../src/server/users/users.ts";
import { checkErrors } from "../../../src/sim/checkers/errors.ts";
import type { Problem } from "../../../src/sim/checkers/problem.ts";
import { isError, type Reply } from "../../../src/sim/client/replies.ts";
import { places, SimCluster, type SimNode, type SimPlatform } from "../../../src/sim/cluster.ts";
import { DiskInTime } from "../../../src/sim/group/disk-in-time.ts";
import { CALM_PATH, Network } from "../../../src/sim/network.ts";
import type { Random } from "../../../src/sim/random.ts";
import type { Sometimes } from "../../../src/sim/sometimes.ts";
import { World, type WorldOptions } from "../../../src/sim/world.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";
import { AREA } from "../../../src/store/persistence.ts";
import { PASSWORD, request, sleep } from "../offline/scene.ts";
import { checkUsers, type UserChange, type UserListing } from "./checker.ts";

export interface UsersRunOptions extends WorldOptions {
  readonly platform: SimPlatform;
  /** The negative control: a member without a disk believes that it has never voted. */
  readonly hidesLoss?: boolean;
}

export interface UsersRunReport {
  readonly problems: readonly Problem[];
  readonly changes: readonly UserChange[];
  readonly sometimes: Sometimes;
}

const FAULTS = 10;
const CLIENTS = 3;
/** The time for members to reconnect and fetch the users, and the limit of a whole run, in ms. */
const SETTLE_MS = 3000;
const RUN_MS = 60_000;
const SETTINGS = {
  password: PASSWORD,
  pingIntervalMs: 100,
  linkTimeoutMs: 300,
  dialTimeoutMs: 200,
  reconnectMinMs: 10,
  reconnectMaxMs: 100,
  requestTimeoutMs: 400,
  repairIntervalMs: 0,
};

export const runUsers = (options: UsersRunOptions): Promise<UsersRunReport> =>
  new UsersRun(options).run();

class UsersRun {
  readonly #world: World;
  readonly #cluster: SimCluster;
  readonly #hidesLoss: boolean;
  readonly #disks = new Map<SimNode, MemoryPersistence>();
  readonly #startedMs = new Map<SimNode, number>();
  readonly #changes: UserChange[] = [];
  readonly #listings: UserListing[] = [];
  /** The users that a client may delete. */
  readonly #created: string[] = [];
  #isOver = false;

  constructor(options: UsersRunOptions) {
    const world = new World({ ...options, seed: `users/${options.seed}` });
    const count = world.random.pick([3, 3, 5]);
    const path = { ...CALM_PATH, latencyMs: world.random.pick([1, 10]), jitterMs: 3 };
    const network = new Network(world, { path: () => path });
    const facts = { places: places({ dc: count }), settings: SETTINGS };
    this.#world = world;
    this.#cluster = new SimCluster(world, network, options.platform, facts);
    this.#hidesLoss = options.hidesLoss === true;
    for (const node of this.#cluster.nodes.slice((count - 1) / 2)) {
      this.#disks.set(node, new MemoryPersistence());
    }
  }

  async run(): Promise<UsersRunReport> {
    const [world, cluster] = [this.#world, this.#cluster];
    let problems: Problem[] | undefined;
    let failure: { error: unknown } | undefined;
    this.#exercise().then(
      (found) => {
        problems = found;
      },
      (error: unknown) => {
        failure = { error };
      },
    );
    await world.until(() => problems !== undefined || failure !== undefined, RUN_MS);
    cluster.end();
    if (failure !== undefined) throw failure.error;
    problems ??= [{ checker: "liveness", text: "the members did not recover", operations: [] }];
    const facts = { failures: world.failures, log: cluster.log };
    problems.push(...checkErrors([], { ...facts, lossExpected: true, clocksAreOff: false }));
    return { problems, changes: this.#changes, sometimes: world.sometimes };
  }

  async #exercise(): Promise<Problem[]> {
    const world = this.#world;
    const { nodes } = this.#cluster;
    await Promise.all(nodes.map((node) => this.#restart(node)));
    while (!this.#cluster.isWhole) await sleep(world, 50);
    while ((await this.#create(nodes[0]!)) !== "done") await sleep(world, 50);
    const clients = Array.from({ length: CLIENTS }, (_, i) =>
      this.#client(world.random.fork(`client ${i}`)),
    );
    await this.#injectFaults(world.random.fork("faults"));
    this.#isOver = true;
    await Promise.all(clients);
    await sleep(world, SETTLE_MS);
    const final: UserListing[] = [];
    for (const node of nodes) {
      let listing: UserListing | undefined;
      while (listing === undefined) listing = await this.#list(node);
      final.push(listing);
    }
    const problems = checkUsers(this.#changes, this.#listings, final);
    // A further change must be possible. It comes last, because it would hide a difference.
    while ((await this.#create(nodes[0]!)) !== "done") await sleep(world, 50);
    return problems;
  }

  async #injectFaults(random: Random): Promise<void> {
    const { nodes } = this.#cluster;
    for (let i = 0; i < FAULTS; i++) {
      const minority = Array.from({ length: (nodes.length - 1) / 2 }, () => random.pick(nodes));
      this.#cutOff(random.chance(0.85) ? minority : []);
      const restarted = nodes.filter((node) => random.chance(this.#disks.has(node) ? 0.1 : 0.4));
      await Promise.all(restarted.map((node) => this.#restart(node)));
      await sleep(this.#world, random.between(100, 1500));
    }
    this.#cutOff([]);
  }

  /** Separates these members from the others, and restores all other links. */
  #cutOff(apart: readonly SimNode[]): void {
    const { nodes, network } = this.#cluster;
    for (const from of nodes) {
      for (const to of nodes) {
        const isCut = apart.includes(from) !== apart.includes(to);
        if (isCut === network.isBlocked(from.host, to.host)) continue;
        if (isCut) network.block(from.host, to.host);
        else network.unblock(from.host, to.host);
      }
    }
  }

  async #restart(node: SimNode): Promise<void> {
    if (node.isRunning) node.crash("process");
    const disk = this.#disks.get(node) ?? new MemoryPersistence();
    if (this.#hidesLoss && !this.#disks.has(node)) {
      const value = new TextEncoder().encode('{"version":0,"promised":0,"changes":[]}');
      await disk.write([{ kind: "put", key: Uint8Array.of(AREA.users), value }]);
    }
    this.#startedMs.set(node, this.#world.nowMs);
    node.start();
    // The node exists after this pause, and no message can have reached it yet.
    await sleep(this.#world, 0.01);
    await usersOf(node.served!.dispatcher).open(new DiskInTime(disk, node.process!));
  }

  async #client(random: Random): Promise<void> {
    while (!this.#isOver) {
      const node = random.pick(this.#cluster.nodes);
      if (random.chance(0.3)) await this.#list(node);
      else if (random.chance(0.5) || this.#created.length === 0) await this.#create(node);
      else await this.#change(node, "delete", this.#created.shift()!);
      await sleep(this.#world, random.exponential(50));
    }
  }

  async #create(node: SimNode): Promise<UserChange["outcome"]> {
    const user = `user${this.#changes.length}`;
    const outcome = await this.#change(node, "create", user);
    if (outcome === "done") this.#created.push(user);
    return outcome;
  }

  async #change(node: SimNode, kind: UserChange["kind"], user: string) {
    const change: UserChange = { kind, user, outcome: "unknown", endMs: Number.POSITIVE_INFINITY };
    this.#changes.push(change);
    const reply = await this.#send(node, ["ACL", kind === "create" ? "SETUSER" : "DELUSER", user]);
    change.endMs = this.#world.nowMs;
    if (isError(reply)) change.outcome = reply.error.startsWith("UNKNOWN") ? "unknown" : "refused";
    else if (reply !== undefined) change.outcome = "done";
    this.#world.sometimes.hit(`a change of users is ${change.outcome}`);
    return change.outcome;
  }

  async #list(node: SimNode): Promise<UserListing | undefined> {
    const startedMs = this.#startedMs.get(node)!;
    const users = await this.#send(node, ["ACL", "USERS"]);
    if (!Array.isArray(users)) return undefined;
    this.#listings.push({ host: node.host, startedMs, users });
    return this.#listings.at(-1);
  }

  async #send(node: SimNode, command: string[]): Promise<Reply | undefined> {
    return (await request({ world: this.#world, cluster: this.#cluster }, node, [command]))?.[0];
  }
}

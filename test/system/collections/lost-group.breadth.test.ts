/**
 * Kills the member processes of in-memory Raft groups one after another. Checks the messages, and
 * when a group starts over.
 */
import { expect, it, onTestFinished, vi } from "vitest";
import { defineMap } from "../../../src/collections/map.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type RunningNode, runRinglet, startNode } from "../helpers/harness.ts";
import { until } from "../helpers/until.ts";
import { GROUP_HOST, startMember } from "./group-member.ts";

const stock = defineMap<string, number>({ name: "stock", type: "count@1" });

/** Members that may be killed, and one in this process, which is the first. */
class Members {
  readonly #ports: readonly number[];
  readonly #processes: (RunningNode | undefined)[] = [];
  own: Node;

  private constructor(ports: readonly number[], own: Node) {
    this.#ports = ports;
    this.own = own;
  }

  static async start(count: number): Promise<Members> {
    const ports = await freePorts(count);
    const members = new Members(ports, await startMember(ports, 0));
    onTestFinished(() => members.own.close());
    await Promise.all(ports.slice(1).map((_, at) => members.startAgain(at + 1)));
    return members;
  }

  async startAgain(at: number): Promise<void> {
    const seeds = this.#ports.map((port, rack) => `${GROUP_HOST}:${port}:rack${rack}:dc:0`);
    this.#processes[at] = await startNode({
      flags: [
        ...[
          "--cluster-name",
          "group",
          "--datacenter",
          "dc",
          "--rack",
          `rack${at}`,
          "--tokens",
          "0",
        ],
        ...["--dyn-listen", `${GROUP_HOST}:${this.#ports[at]}`, "--dyn-seeds", seeds.join(",")],
      ],
    });
  }

  async kill(...those: readonly number[]): Promise<void> {
    await Promise.all(those.map((at) => this.#processes[at]!.stop("SIGKILL")));
  }

  async killAndStart(...those: readonly number[]): Promise<void> {
    await this.kill(...those);
    await Promise.all(those.map((at) => this.startAgain(at)));
  }

  async restartOwn(): Promise<void> {
    await this.own.close();
    this.own = await startMember(this.#ports, 0);
  }

  async ask(at: number, ...words: string[]): Promise<string> {
    const port = at === 0 ? this.own.address.port : this.#processes[at]!.port;
    const { stdout, stderr } = await runRinglet([
      ...["group", ...words, "--node", `${GROUP_HOST}:${port}`],
    ]);
    return `${stdout}${stderr}`;
  }

  async says(at: number, what: string): Promise<void> {
    let said = "";
    const isSaid = async () => (said = await this.ask(at, "status")).includes(what);
    await until(isSaid, () => `member ${at} did not say ${what}, but ${said}`);
  }
}

/** Collects what the nodes of this process print to standard error. */
function warningsFrom(): readonly string[] {
  const warnings: string[] = [];
  const spy = vi.spyOn(console, "error").mockImplementation((line) => void warnings.push(line));
  onTestFinished(() => spy.mockRestore());
  return warnings;
}

const adviceOf = ({ own }: Members): string =>
  `Run \`ringlet group recover\` at dc/rack0/0 (${own.address.host}:${own.address.port}), which has the newest log`;

it("a group recovers from its only remaining log with the command that its nodes advise", async () => {
  const warnings = warningsFrom();
  const members = await Members.start(3);
  const map = await stock.writer(members.own);
  await map.set("pear", 1);
  await members.killAndStart(1, 2);
  for (const at of [0, 1, 2]) await members.says(at, adviceOf(members));
  await until(() => warnings.some((warning) => warning.includes(adviceOf(members))));
  expect(await members.ask(0, "recover")).toBe("OK\n");
  await map.when.online();
  expect(await map.update("pear", (count = 0) => count + 1)).toMatchObject({ value: 2 });
}, 120_000);

it("the member with the only remaining log hands it to the others when it stops", async () => {
  const members = await Members.start(3);
  await (await stock.writer(members.own)).set("pear", 1);
  await members.killAndStart(1, 2);
  await members.says(1, adviceOf(members));
  await members.restartOwn();
  expect([...(await stock.writer(members.own))]).toEqual([["pear", 1]]);
}, 120_000);

it("a group starts a new log if none remains, and sends a reset to earlier followers", async () => {
  const warnings = warningsFrom();
  const members = await Members.start(3);
  const { version } = await (await stock.writer(members.own)).set("pear", 1);
  await members.killAndStart(1, 2);
  await members.says(1, adviceOf(members));
  // After the restart, another member may begin the group before this one has warned again.
  await until(() => warnings.length !== 0);
  // With the others down, this member has nobody to hand its log to.
  await members.kill(1, 2);
  await members.restartOwn();
  await Promise.all([members.startAgain(1), members.startAgain(2)]);
  const map = await stock.writer(members.own);
  expect([...map]).toEqual([]);
  await until(async () => (await members.ask(1, "status")).startsWith("leader: dc/"));
  expect(warnings.some((warning) => warning.includes("has no majority"))).toBe(true);
  await map.set("apple", 1);
  const next = await map.changes({ from: version }).next();
  expect(next.value).toMatchObject({ type: "reset" });
}, 120_000);

it("a group never starts a new log while a non-voting member has the old log", async () => {
  const members = await Members.start(4);
  const map = await stock.writer(members.own);
  const { version } = await map.set("pear", 1);
  // Membership decisions come after it in the log.
  const applied = async () =>
    Number(/^applied: (\d+)/m.exec(await members.ask(3, "status"))?.[1]) >= version;
  await until(applied);
  // They come back when the leader is gone: it would give them its log before it notices that it
  // leads nobody.
  await members.kill(1, 2);
  await members.restartOwn();
  await Promise.all([members.startAgain(1), members.startAgain(2)]);
  const waiting = stock.writer(members.own, { signal: AbortSignal.timeout(12_000) });
  await expect(waiting).rejects.toThrow("Run `ringlet group recover` at dc/rack3/0");
  expect(await members.ask(3, "recover")).toBe("OK\n");
  expect([...(await stock.writer(members.own))]).toEqual([["pear", 1]]);
}, 120_000);

/** Scripts of strict databases that take long or never end, while members fail. */
import { describe, expect, it, vi } from "vitest";
import { FailedEntries } from "../../../../src/strict/disk/failed-entries.ts";
import type { Proposal } from "../../../../src/strict/log/entry.ts";
import { encodeTransaction } from "../../../../src/strict/log/transaction.ts";
import { Cluster, proposalOf, type Seat, THRESHOLD_MS } from "../cluster-under-test.ts";

const ENDLESS = "while true do end";
const WRITES_FOR_EVER = "redis.call('SET', 'k', 'begun') while true do end";
/** Takes several slices, and stores what only its runner can know. */
const LONG =
  "local seen = tostring({}) redis.call('SELECT', 2) redis.call('SET', 'k', 'begun') for n = 1, 2e7 do end redis.call('MOVE', 'k', 0) redis.call('SELECT', 0) redis.call('APPEND', 'k', seen) return 'begun' .. seen";

const script = (code: string) => proposalOf(["EVAL", code, "0"]);
const isBusy = ({ member }: Seat) => member.busy !== undefined;
const valuesOf = (cluster: Cluster) => cluster.running.map((seat) => seat.holds("GET", "k"));

describe("an aborted script", () => {
  it.each([
    ["that has not reached the log", ""],
    [
      "whose writes are in the log",
      "redis.call('SET', 'big', ('x'):rep(3e5)) for n = 1, 2e7 do end",
    ],
  ])("%s leaves no writes on any member, also after a restart", async (_, before) => {
    const cluster = await Cluster.start({ durable: true });
    await cluster.run(cluster.leader, "SET", "k", "1");
    const aborted = `redis.call('INCRBY', 'k', 100) redis.call('SET', 'new', 1) ${before} local _ = ('x'):rep(2^20):rep(2^10)`;
    const commands = [
      script("return redis.call('INCR', 'k')"),
      script(aborted),
      script("return redis.call('INCR', 'k')"),
    ];
    const bytes = encodeTransaction({
      commands: commands.map(({ bytes: request }) => ({ database: 0, request })),
    });
    const reply = cluster.send(cluster.followers[0]!, {
      ...script(""),
      isTransaction: true,
      bytes,
    });
    expect(await reply()).toMatch(/:2 .*-ERR .*the script was undone.*:3$/s);
    await cluster.advance(500);
    const stateOf = (seat: Seat) => [seat.holds("GET", "k"), seat.holds("EXISTS", "new", "big")];
    expect(cluster.seats.map(stateOf)).toEqual(Array(3).fill(["$1 3", ":0"]));
    const stamps = cluster.seats.map((seat) => seat.machine.store!.newestStamp);
    expect(new Set(stamps).size).toBe(1);
    for (const { node } of cluster.seats) node.crash();
    for (const { node } of cluster.seats) node.start();
    await cluster.ready();
    await cluster.advance(500);
    expect(cluster.seats.map(stateOf)).toEqual(Array(3).fill(["$1 3", ":0"]));
  });
});

describe("an endless script", () => {
  it("makes all members reply BUSY, keeps the leader, and can be killed at any member", async () => {
    const cluster = await Cluster.start();
    const { leader } = cluster;
    const [asked, other] = cluster.followers as [Seat, Seat];
    const reply = cluster.send(asked, script(ENDLESS));
    await cluster.advance(THRESHOLD_MS / 2);
    const early = cluster.seats.flatMap((seat) => [
      cluster.send(seat, proposalOf(["GET", "k"], true)),
      cluster.send(seat, proposalOf(["SET", "k", "early"])),
    ]);
    for (const answer of early) expect(await answer()).toMatch(/^-BUSY .* SCRIPT KILL/);
    expect(await cluster.run(other, "SET", "k", "late")).toMatch(/^-BUSY /);
    await expect(other.member.killScript(true)).rejects.toThrow(/^BUSY /);
    await cluster.settle(other.member.killScript(false));
    expect(await cluster.run(other, "GET", "k")).toBe("$-1");
    expect(await reply()).toMatch(/^-ERR Script killed by user with SCRIPT KILL/);
    expect(cluster.leader).toBe(leader);
    await expect(other.member.killScript(false)).rejects.toThrow(/^NOTBUSY /);
  });

  it("is suspended in a transaction and as EVAL_RO, too", async () => {
    const cluster = await Cluster.start();
    const commands = [proposalOf(["INCR", "k"]), script(ENDLESS), proposalOf(["INCR", "k"])];
    const bytes = encodeTransaction({
      commands: commands.map(({ bytes: request }) => ({ database: 0, request })),
    });
    for (const [proposal, expected] of [
      [{ ...script(""), isTransaction: true, bytes }, /:1 .*-ERR Script killed.*:2$/s],
      [proposalOf(["EVAL_RO", ENDLESS, "0"], true), /^-ERR Script killed/],
    ] as const) {
      const reply = cluster.send(cluster.followers[0]!, proposal);
      await cluster.until(() => cluster.seats.every(isBusy));
      await cluster.settle(cluster.leader.member.killScript(false));
      expect(await reply()).toMatch(expected);
      await cluster.ready();
    }
    expect(valuesOf(cluster)).toEqual(["$1 2", "$1 2", "$1 2"]);
  });

  it("that has written cannot be killed, and writes nothing if its runner dies", async () => {
    const cluster = await Cluster.start();
    const asked = cluster.followers[0]!;
    const reply = cluster.send(asked, script(WRITES_FOR_EVER));
    await cluster.until(() => isBusy(asked));
    const runner = cluster.leader.node;
    await expect(asked.member.killScript(false)).rejects.toThrow(
      new RegExp(`^UNKILLABLE .* restart ${runner.name}`),
    );
    runner.crash();
    expect(await reply()).toMatch(/^-ERR the script was aborted .* nothing was written/);
    await cluster.ready();
    expect(valuesOf(cluster)).toEqual(["$-1", "$-1"]);
  });

  it.each([1, 3])("is not run again when all %i members restart", async (nodes) => {
    const cluster = await Cluster.start({ nodes, durable: true });
    await cluster.run(cluster.leader, "SET", "k", "before");
    cluster.send(cluster.leader, script(WRITES_FOR_EVER));
    await cluster.until(() => cluster.seats.every(isBusy));
    for (const { node } of cluster.seats) node.crash();
    for (const { node } of cluster.seats) node.start();
    await cluster.advance(3000);
    expect(await cluster.run(cluster.seats[0]!, "GET", "k")).toBe("$6 before");
    await cluster.ready();
    expect(new Set(valuesOf(cluster))).toEqual(new Set(["$6 before"]));
  });

  it("leaves no write at a runner that was cut off", async () => {
    const cluster = await Cluster.start();
    const { leader: runner, followers } = cluster;
    const reply = cluster.send(followers[0]!, script(WRITES_FOR_EVER));
    await cluster.until(() => followers.every(isBusy));
    cluster.group.partition(
      [runner.node],
      followers.map(({ node }) => node),
    );
    expect(await reply()).toMatch(/nothing was written/);
    const local = { ...proposalOf(["GET", "k"], true), reads: "here" } as const;
    expect(await cluster.send(runner, local)()).toMatch(/^-(BUSY|CLUSTERDOWN) /);
    cluster.group.heal();
    await cluster.ready();
    expect(valuesOf(cluster)).toEqual(["$-1", "$-1", "$-1"]);
    expect(runner.member.takenStates).toBe(1);
  });

  it("sends no discarded write to the change stream of a runner that was cut off", async () => {
    const cluster = await Cluster.start();
    const { leader: runner, followers } = cluster;
    let streamed = "";
    runner.machine.store!.changes.follow({
      later: (task) => void runner.node.process!.after(0, task),
      changed: (frames) => {
        streamed += Buffer.from(frames).toString("latin1");
      },
      missed: () => {},
    });
    await cluster.run(runner, "EVAL", "redis.call('SET', 'k', 'final') for n = 1, 2e7 do end", "0");
    await cluster.ready();
    expect(streamed).toContain("final");
    const reply = cluster.send(followers[0]!, script(WRITES_FOR_EVER));
    await cluster.until(() => followers.every(isBusy));
    cluster.group.partition(
      [runner.node],
      followers.map(({ node }) => node),
    );
    expect(await reply()).toMatch(/nothing was written/);
    cluster.group.heal();
    await cluster.ready();
    expect(streamed).not.toContain("begun");
  });
});

describe("a long script", () => {
  it.each(["leader", "follower"])(
    "returns the correct reply to each client of a %s",
    async (role) => {
      const cluster = await Cluster.start();
      const echo = (text: string, loops = 0) =>
        script(`for n = 1, ${loops} do end return '${text}'`);
      const pipeline = (...proposals: Proposal[]): Proposal => ({
        ...proposals[0]!,
        bytes: Buffer.concat(proposals.map(({ bytes }) => bytes)),
      });
      const clients = [
        [echo("a"), "$1 a"],
        [echo("bb", 2e7), "$2 bb"],
        [pipeline(echo("c"), echo("ddd", 2e7), proposalOf(["SET", "k", "v"])), "$1 c $3 ddd +OK"],
        [echo("eeee"), "$4 eeee"],
        [echo("f", 2e7), "$1 f"],
      ] as const;
      const seat = role === "leader" ? cluster.leader : cluster.followers[0]!;
      const answers = clients.map(([proposal]) => cluster.send(seat, proposal));
      const replies: string[] = [];
      for (const answer of answers) replies.push(await answer());
      expect(replies).toEqual(clients.map(([, reply]) => reply));
    },
  );

  it("finishes although the leader changes, and its reply is what all members store", async () => {
    const cluster = await Cluster.start();
    const { leader: runner, followers } = cluster;
    const reply = cluster.send(followers[0]!, script(LONG));
    await cluster.until(() => !runner.machine.isSettled);
    await cluster.settle(runner.member.manage("lead", followers[1]!.node.name));
    expect(runner.machine.isSettled).toBe(false);
    const seen = await reply();
    expect(seen).toMatch(/^\$\d+ beguntable: /);
    await cluster.ready();
    expect(valuesOf(cluster)).toEqual([seen, seen, seen]);
    expect(cluster.seats.map(({ member }) => member.takenStates)).toEqual([0, 0, 0]);
  });

  it("ends with another member's outcome at a runner that was cut off and paused", async () => {
    const cluster = await Cluster.start();
    const { leader: runner, followers } = cluster;
    const reply = cluster.send(followers[0]!, script(LONG));
    await cluster.until(() => !runner.machine.isSettled);
    // Its first part is still on its way.
    cluster.group.partition(
      [runner.node],
      followers.map(({ node }) => node),
    );
    runner.node.process!.pause();
    const seen = await reply();
    expect(seen).toMatch(/^\$\d+ beguntable: /);
    cluster.group.heal();
    await cluster.until(() => followers.every(({ member }) => member.isReady));
    runner.node.process!.resume();
    await cluster.ready();
    expect(valuesOf(cluster)).toEqual([seen, seen, seen]);
    expect(runner.member.takenStates).toBe(0);
  });
});

describe("an endless script of log version 1", () => {
  const ENDLESS_COMMANDS =
    "redis.call('SET', 'k', 'begun') while true do redis.call('LRANGE', 'list', 0, -1) end";

  /** Starts the node with a clock on which each check of a script takes ten seconds. */
  function start(seat: Seat, acceptsLoss: boolean): void {
    const { node, options } = seat;
    if (node.isUp) node.crash();
    seat.options = { ...options, acceptsLoss };
    node.start();
    hasten(seat);
  }

  function hasten({ machine }: Seat): void {
    let now = 0;
    machine.timeLimit.now = () => (now += 10_000);
  }

  it("stops the member, which names the entry, and skips it only with --accept-data-loss", async () => {
    const cluster = await Cluster.start({ nodes: 1, durable: true, versions: [1] });
    const seat = cluster.leader;
    await cluster.run(seat, "SET", "k", "before");
    await cluster.run(seat, "RPUSH", "list", ...Array.from({ length: 5000 }, (_, at) => at));
    const complaint = new RegExp(
      `stopped at entry ${seat.machine.index + 1} .* --accept-data-loss yes`,
    );
    hasten(seat);
    expect(await cluster.send(seat, script(ENDLESS_COMMANDS))()).toMatch(/^-UNKNOWN /);
    start(seat, false);
    await cluster.until(() => seat.logged.length === 2);
    expect(seat.logged).toEqual([
      expect.stringMatching(complaint),
      expect.stringMatching(complaint),
    ]);
    expect(seat.member.isReady).toBe(false);
    // The entry stays skipped without the flag.
    for (const acceptsLoss of [true, false]) {
      start(seat, acceptsLoss);
      await cluster.ready();
      expect(await cluster.run(seat, "GET", "k")).toBe("$6 before");
      expect(seat.logged.at(-1)).toMatch(/^Entry \d+ of the strict log is skipped/);
    }
  });

  it("is skipped with all its writes by a first start with --accept-data-loss", async () => {
    // The entries before it are replayed from the disk twice.
    const options = { nodes: 1, durable: true, versions: [1], maxLoadedBytes: 1 };
    const cluster = await Cluster.start(options);
    const seat = cluster.leader;
    await cluster.run(seat, "SET", "k", "before");
    await cluster.run(seat, "RPUSH", "list", ...Array.from({ length: 5000 }, (_, at) => at));
    hasten(seat);
    // An earlier release leaves no note about the entry.
    vi.spyOn(FailedEntries.prototype, "note").mockImplementationOnce(() => {});
    await cluster.send(seat, script(ENDLESS_COMMANDS))();
    start(seat, true);
    await cluster.ready();
    expect(await cluster.run(seat, "GET", "k")).toBe("$6 before");
  });
});

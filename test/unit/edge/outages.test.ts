// Tests an edge node against an in-memory member with a manual clock. The network between them can
// go silent, and can answer selected commands with an error.
import { describe, expect, it, onTestFinished } from "vitest";
import { RingletError } from "../../../src/base/errors.ts";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { EdgeNode } from "../../../src/edge/edge-node.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import type { StreamHandler } from "../../../src/transport/stream.ts";
import { settle, TestClient, TestNode } from "../server/node-under-test.ts";
import { readReply } from "../store/decode-reply.ts";
import { watch } from "./network.ts";

const codec = loadCodec();

/** One end of an in-memory connection. */
class End extends TestClient {
  peer!: End;
  handler: StreamHandler | undefined;
  /** If true, nothing that this end writes arrives, and the peer does not see it close. */
  isSilent = false;
  intercept = (bytes: string) => this.deliver(bytes);

  override start(handler: StreamHandler): void {
    super.start(handler);
    this.handler = handler;
  }
  override write(bytes: Uint8Array): void {
    if (!this.isSilent) this.intercept(latin1(bytes));
  }
  deliver(bytes: string): void {
    queueMicrotask(() => {
      if (!this.peer.closed) this.peer.handler?.received(fromLatin1(bytes));
    });
  }
  override destroy(): void {
    if (this.closed) return;
    super.destroy();
    if (!this.isSilent) queueMicrotask(() => this.peer.destroy());
  }
}

function start(password = () => "") {
  const member = new TestNode();
  const { runtime } = member;
  const network = {
    /** The edge node's end of every connection, in the order in which they were opened. */
    ends: [] as End[],
    /** Every command that the edge node has sent. */
    sent: [] as string[],
    /** Error replies by the start of the command. */
    errors: new Map<string, string>(),
    isDown: false,
    isRefusing: false,
  };
  const dial = async () => {
    if (network.isRefusing) throw new RingletError("DIAL_FAILED", "the network is unreachable");
    if (network.isDown) return new Promise<never>(() => {});
    const [near, far] = [new End("127.0.0.1:8104"), new End("127.0.0.1:50000")];
    [near.peer, far.peer] = [far, near];
    near.intercept = (bytes) => {
      for (let at = 0; at < bytes.length;) {
        const { value, end } = readReply(bytes, at);
        const command = (value as string[]).join(" ");
        network.sent.push(command);
        const [, error] = [...network.errors].find(([name]) => command.startsWith(name)) ?? [];
        // The member echoes the error, so that it keeps its place among the replies.
        const echo = `*2\r\n$4\r\nECHO\r\n$${(error?.length ?? 0) + 1}\r\n!${error}\r\n`;
        near.deliver(error === undefined ? bytes.slice(at, end) : echo);
        at = end;
      }
    };
    far.intercept = (bytes) => far.deliver(bytes.replace(/\$\d+\r\n!/g, "-"));
    network.ends.push(near);
    member.accept(far);
    return near;
  };
  let wake = () => {};
  const onWake = (woken: () => void) => {
    wake = woken;
    return () => {};
  };
  const edge = new EdgeNode({ addresses: ["ws://member"], codec, password, dial, runtime, onWake });
  onTestFinished(() => edge.close());
  const advance = async (milliseconds = 0) => {
    for (let round = 0; round < 10; round++) await settle();
    await runtime.advance(milliseconds);
    for (let round = 0; round < 10; round++) await settle();
  };
  const cut = () => {
    for (const end of network.ends) end.destroy();
  };
  return { edge, network, direct: member.connect(), advance, cut, wake };
}

describe("health checks", () => {
  it.each([
    [
      ["BLPOP", "key", 0],
      ["RPUSH", "key", "element"],
    ],
    [
      ["XREAD", "BLOCK", 0, "STREAMS", "key", "$"],
      ["XADD", "key", "*", "field", "value"],
    ],
  ])("leave %j blocked on a healthy member", async (blocking, write) => {
    const { edge, network, direct, advance } = start();
    const blocked = watch(edge.execute(blocking));
    await advance(120_000);
    expect([blocked, network.ends.length]).toEqual([{}, 2]);
    // The main connection pings every second, and the blocked one every 25 s, for proxies.
    expect(network.sent.filter((command) => command === "PING")).toHaveLength(120 + 4);
    direct.run(...write.map(String));
    await advance();
    expect(blocked).toEqual({ value: expect.anything() });
  });

  it("send a blocked connection less than the 64 KiB that a member reads", async () => {
    const { edge, network, advance, wake } = start();
    void watch(edge.execute(["BLPOP", "key", 0]));
    await advance();
    let bytes = 0;
    network.ends[1]!.intercept = ({ length }) => {
      bytes += length;
    };
    for (let i = 0; i < 6000; i++) wake();
    await advance();
    expect(bytes).toBeGreaterThan(0);
    expect(bytes).toBeLessThan(64 * 1024);
  });

  it("leave WAIT blocked on a healthy member", async () => {
    const { edge, advance } = start();
    const blocked = watch(edge.execute(["WAIT", 1, 100_000]));
    await advance(110_000);
    expect(blocked).toEqual({ value: 0 });
  });

  it.each(["goes silent", "closes the main connection and then goes silent", "is unreachable"])(
    "drop a blocked connection when the network %s",
    async (outage) => {
      const { edge, network, advance } = start();
      void watch(edge.execute(["BLPOP", "key", 0]));
      await advance(60_000);
      const [main, blocked] = network.ends as [End, End];
      expect(blocked.closed).toBe(false);
      network.isDown = true;
      network.isRefusing = outage === "is unreachable";
      if (outage !== "goes silent") main.destroy();
      main.isSilent = blocked.isSilent = true;
      await advance(35_000);
      expect(blocked.closed).toBe(true);
    },
  );

  it("leave a blocked connection open when only the main connection is closed", async () => {
    const { edge, network, advance } = start();
    const blocked = watch(edge.execute(["BLPOP", "key", 0]));
    await advance();
    network.ends[0]!.destroy();
    await advance(60_000);
    expect([blocked, network.ends[1]!.closed]).toEqual([{}, false]);
  });

  it("drop a silent connection whose blocking command has completed", async () => {
    const { edge, network, advance } = start();
    void edge.execute(["BLPOP", "key", 30]);
    await advance(31_000);
    network.ends[1]!.isSilent = true;
    await advance(35_000);
    expect(network.ends.slice(0, 2).map(({ closed }) => closed)).toEqual([false, true]);
  });
});

describe("follow()", () => {
  it.each([
    "CLUSTERDOWN no leader is known; the command was not run",
    "ERR Dynomite: a part of the keys cannot be reached, so the reply would be incomplete: none of a, b answers now",
    "ERR Dynomite: a, which holds a part of the keys, has not answered (DEADLINE), so the reply would be incomplete: try again",
    "ERR Dynomite: Dynomite's current state does not allow this request (standby: set by an operator)",
    "ERR Dynomite: the target node is still copying its data; nothing was done",
    "ERR Dynomite: too many requests wait for replicas: nothing was written, try again",
    "ERR Peer: Peer Node refused connection (no replica has answered within 5000 ms)",
    "ERR Storage: Datastore refused connection (ECONNREFUSED)",
    "MASTERDOWN Link with MASTER is down",
    "MISCONF the disk of this node accepts no more data; nothing was written",
  ])("retries after %s", async (error) => {
    const { edge, network, direct, advance } = start();
    direct.run("SET", "key", "value");
    network.errors.set("SCAN", error);
    const followed = edge.follow({ prefix: "key" });
    await advance(3000);
    expect([followed.isFresh, followed.error]).toEqual([false, undefined]);
    network.errors.clear();
    await advance(3000);
    expect([followed.isFresh, followed.size]).toEqual([true, 1]);
  });

  it.each([
    "NOPERM this ticket does not allow SCAN",
    "ERR unknown command 'SCAN'",
    "ERR Dynomite: a Dynomite node holds a replica, and there is only database 0; nothing was done",
  ])("stops after %s", async (error) => {
    const { edge, network, advance } = start();
    network.errors.set("SCAN", error);
    const followed = edge.follow({ prefix: "key" });
    await advance();
    expect(followed.error?.message).toBe(error);
  });

  it("is not fresh while it cannot read a changed value", async () => {
    const { edge, network, direct, advance } = start();
    const followed = edge.follow({ prefix: "key" });
    await advance();
    network.errors.set("MGET", "TRYAGAIN later");
    direct.run("SET", "key", "x".repeat(70_000));
    await advance(3000);
    expect(followed.isFresh).toBe(false);
    network.errors.clear();
    await advance(3000);
    expect([followed.isFresh, followed.size]).toEqual([true, 1]);
  });

  it("stops loading at the first page that exceeds maxBytes", async () => {
    const { edge, network, direct, advance } = start();
    for (let i = 0; i < 4000; i++) direct.run("SET", `key:${i}`, "value");
    const followed = edge.follow({ prefix: "key", maxBytes: 100 });
    await advance(1000);
    expect(followed.error?.code).toBe("FOLLOWED_TOO_MUCH");
    const reads = network.sent.map((command) => command.slice(0, 4));
    expect(reads.filter((name) => name === "SCAN" || name === "MGET")).toEqual(["SCAN", "MGET"]);
  });

  it("counts each key once, and only its new value after a reload", async () => {
    const { edge, direct, advance } = start();
    const long = "x".repeat(90);
    direct.run("MSET", "a", "", "b", long);
    const followed = edge.follow({ keys: ["a", "b"], prefix: ["a", "b"], maxBytes: 100 });
    await advance(1000);
    direct.send(["FLUSHDB"], ["MSET", "a", long, "b", ""]);
    await advance(1000);
    expect([followed.error, followed.get("a")?.length]).toEqual([undefined, 90]);
  });
});

it("a password function that throws fails calls with NO_PASSWORD until it recovers", async () => {
  let hasPassword = false;
  const { edge, advance } = start(() => {
    if (hasPassword) return "";
    throw new Error("not signed in");
  });
  const calls = [edge.ready(), edge.get("key"), edge.execute(["BLPOP", "key", 0])].map(watch);
  await advance();
  expect(calls).toEqual(Array(3).fill({ code: "NO_PASSWORD" }));
  await advance(2000);
  hasPassword = true;
  await advance(10_000);
  expect(edge.state).toBe("online");
});

describe.each([
  "CLUSTERDOWN no leader is known; the command was not run",
  "UNKNOWN CLUSTERDOWN the leader did not reply: the outcome of the write is unknown",
  "DONE the command was run, but its reply is lost, because this member had to copy the state",
  "BUSY Redis is busy running a script.",
])("when RINGLET RESUME returns %s", (error) => {
  /** Sends an INCR that the member applies, and cuts the connection before the reply arrives. */
  async function loseReply({ edge, network, advance, cut }: ReturnType<typeof start>) {
    network.ends.at(-1)!.peer.isSilent = true;
    const written = watch(edge.execute(["INCR", "count"]));
    await advance();
    cut();
    return written;
  }

  it.each([
    [5000, { value: 1 }],
    [45_000, { code: "OUTCOME_UNKNOWN" }],
  ])("for %i ms, a write in flight ends with %j", async (outageMs, outcome) => {
    const world = start();
    const { edge, network, direct, advance } = world;
    await advance();
    network.errors.set("RINGLET RESUME", error);
    const written = await loseReply(world);
    await advance(outageMs);
    network.errors.clear();
    await advance(11_000);
    expect([written, direct.run("GET", "count"), edge.state]).toEqual([outcome, "1", "online"]);
  });

  it("other commands reach the member, and writes are numbered after the outage", async () => {
    const world = start();
    const { edge, network, direct, advance } = world;
    network.errors.set("RINGLET RESUME", error);
    await advance();
    const calls = [edge.execute(["PUBLISH", "news", "hello"]), edge.get("key")].map(watch);
    await advance();
    expect([edge.state, ...calls]).toEqual(["online", { value: 0 }, { value: undefined }]);
    network.errors.clear();
    const first = watch(edge.execute(["INCR", "count"]));
    await advance();
    const second = await loseReply(world);
    await advance(1000);
    expect([first, second, direct.run("GET", "count")]).toEqual([{ value: 1 }, { value: 2 }, "2"]);
  });
});

it("a member that does not deduplicate writes is asked only once", async () => {
  const { edge, network, advance } = start();
  network.errors.set("RINGLET RESUME", "ERR writes cannot be numbered in proxy mode");
  await advance();
  const written = watch(edge.execute(["INCR", "count"]));
  await advance();
  expect(written).toEqual({ value: 1 });
  expect(network.sent.filter((command) => command.includes("RESUME"))).toHaveLength(1);
});

describe("the main connection", () => {
  it.each([
    ["a completed BLPOP", ["BLPOP", "key", 1], ["WAIT", 1, 100]],
    ["nothing", ["WAIT", 1, 100], ["BLPOP", "key", 0]],
  ])("is replaced when WAIT takes it over after %s", async (_, first, second) => {
    const { edge, network, advance, cut } = start();
    await advance();
    for (const command of [first, second]) {
      void watch(edge.execute(command, { timeoutMs: 1500 }));
      await advance(2000);
    }
    expect(network.sent.filter((command) => command.includes("MEMBERS"))).toHaveLength(2);
    const states: string[] = [];
    edge.onState((state) => states.push(state));
    cut();
    await advance(1000);
    expect(states).toEqual(["offline", "online"]);
  });

  it("is not reused for blocking commands after WAIT, because collections may use it", async () => {
    const { edge, network, advance } = start();
    void edge.execute(["WAIT", 1, 100]);
    await advance(1000);
    expect([network.ends[0]!.closed, edge.state]).toEqual([true, "online"]);
  });

  it("asks for the members again after a temporary error", async () => {
    const { network, advance } = start();
    network.errors.set("RINGLET MEMBERS", "BUSY Redis is busy running a script.");
    await advance();
    network.errors.clear();
    await advance(5000);
    expect(network.sent.filter((command) => command.includes("MEMBERS"))).toHaveLength(2);
  });
});

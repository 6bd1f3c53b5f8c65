/** Tests commands on keys that the receiving node does not hold. */
import { describe, expect, test } from "vitest";
import { LINK_FLAG, SELF_FLAG } from "../../../../src/store/kernel/kernel-ring.ts";
import { START_MS } from "../../store/store-under-test.ts";
import { agreed, alone } from "./replicas.ts";
import { noQuorum, ONE, QUORUM, SAFE, WiredKernels } from "./wired-kernels.ts";

describe("a node that is not a replica of a key", () => {
  // Node 3 holds nothing.
  function fourth() {
    const ring = new WiredKernels({ nodes: 4, sets: [[0, 1, 2]] });
    return { ring, d: ring.node(3) };
  }

  test("reads at DC_ONE from a single unfenced replica", () => {
    const { ring, d } = fourth();
    alone(ring.node(1), "set", "k", "v", "ex", "10");
    d.linkUp(0, LINK_FLAG.up | LINK_FLAG.fenced);
    const client = d.client(ONE);
    client
      .call("get", "k")
      .call("ttl", "k")
      .call("exists", "k")
      .call("strlen", "k")
      .call("get", "l");
    client.call("ttl", "l");
    d.endTurn();
    expect(ring.inFlight(3, 1)).toBeGreaterThan(0);
    expect(ring.inFlight(3, 0) + ring.inFlight(3, 2)).toBe(0);
    ring.settle();
    expect(client.replies()).toEqual(["v", 10, 1, 1, null, -2]);
    expect(d.stamp("k"), "it keeps nothing").toBe("");
  });

  test("reads at DC_ONE from a suspected replica only if all replicas are suspected", () => {
    const { ring, d } = fourth();
    for (const replica of [0, 1, 2]) alone(ring.node(replica), "set", "k", "v");
    const client = d.client(ONE);
    const doubt = (...replicas: readonly number[]) => {
      for (const replica of [0, 1, 2]) {
        const doubted = replicas.includes(replica) ? LINK_FLAG.doubted : 0;
        d.linkUp(replica, LINK_FLAG.up | doubted);
      }
    };
    doubt(0, 1);
    client.call("get", "k");
    d.endTurn();
    expect([0, 1, 2].map((replica) => ring.inFlight(3, replica) > 0)).toEqual([false, false, true]);
    ring.settle();
    doubt(0, 1, 2);
    client.call("get", "k");
    ring.settle();
    expect(client.replies()).toEqual(["v", "v"]);
  });

  test("still needs a full quorum at DC_QUORUM if replicas are suspected", () => {
    const { ring, d } = fourth();
    for (const replica of [0, 1]) d.linkUp(replica, LINK_FLAG.up | LINK_FLAG.doubted);
    const client = d.client(QUORUM);
    client.call("set", "k", "v").call("get", "k");
    d.endTurn();
    expect([0, 1, 2].map((replica) => ring.inFlight(3, replica) > 0)).toEqual([true, true, true]);
    ring.stopped.add(0);
    ring.stopped.add(1);
    ring.settle();
    expect(client.replies(), "one answer is no quorum").toEqual([]);
  });

  test("asks a possibly fenced replica if it knows of no unfenced one", () => {
    const { ring, d } = fourth();
    alone(ring.node(1), "set", "k", "v");
    for (const replica of [0, 1, 2]) d.linkUp(replica, LINK_FLAG.up | LINK_FLAG.fenced);
    ring.cut(3, 0);
    const [one, quorum] = [d.client(ONE), d.client(QUORUM)];
    one.call("get", "k");
    quorum.call("get", "k");
    ring.settle();
    expect(one.replies()).toEqual(["v"]);
    expect(quorum.replies()).toEqual(["v"]);
    ring.node(1).setState(SELF_FLAG.coordinating | SELF_FLAG.fenced);
    one.call("get", "k");
    quorum.call("get", "k");
    ring.settle();
    expect(one.replies(), "the host asks another one").toEqual([]);
    expect(d.retries).toHaveLength(1);
    expect(quorum.replies()).toEqual([noQuorum(2, 3, 0)]);
  });

  test("lets the host retry a read if the replica's link is lost", () => {
    const { ring, d } = fourth();
    const client = d.client(ONE);
    client.call("get", "k").call("ping");
    d.endTurn();
    ring.cut(3, 0);
    ring.settle();
    expect(client.replies()).toEqual([]);
    expect(d.retries.map(({ request }) => Buffer.from(request).toString())).toEqual([
      "*2\r\n$3\r\nget\r\n$1\r\nk\r\n",
    ]);
    d.gates.fulfil(d.retries[0]!, Buffer.from("$1\r\nv\r\n"));
    d.endTurn();
    expect(client.replies()).toEqual(["v", "PONG"]);
  });

  test("does not send a read again to a slow replica that is the only one", () => {
    const ring = new WiredKernels({ nodes: 2, sets: [[0]], requestTimeoutMs: 1600 });
    const outsider = ring.node(1);
    alone(ring.node(0), "set", "k", "v");
    ring.stopped.add(0);
    const client = outsider.client(ONE).call("get", "k");
    outsider.endTurn();
    ring.pass(1599);
    expect(outsider.expire()).toBe(0);
    ring.stopped.clear();
    ring.settle();
    expect(client.replies()).toEqual(["v"]);
    ring.stopped.add(0);
    client.call("get", "k");
    outsider.endTurn();
    ring.pass(1600);
    expect(outsider.expire()).toBe(1);
    outsider.endTurn();
    expect(client.replies()).toEqual([noQuorum(1, 1, 0, false, true)]);
    expect(outsider.retries).toEqual([]);
  });

  test("lets the host retry a read if the replica is slow", () => {
    const ring = new WiredKernels({ nodes: 4, sets: [[0, 1, 2]], requestTimeoutMs: 1600 });
    const d = ring.node(3);
    ring.stopped.add(0);
    const [one, quorum] = [d.client(ONE), d.client(QUORUM)];
    one.call("get", "k").call("set", "other", "v");
    quorum.call("get", "m");
    d.endTurn();
    ring.pass(99);
    expect(d.expire()).toBe(0);
    const later = d.client(ONE).call("get", "l");
    d.endTurn();
    ring.pass(1);
    expect(d.expire(), "of a sixteenth of its time").toBe(1);
    ring.pass(99);
    expect(d.expire()).toBe(1);
    d.endTurn();
    expect(d.retries.map(({ request }) => Buffer.from(request).toString("latin1"))).toEqual([
      "*2\r\n$3\r\nget\r\n$1\r\nk\r\n",
      "*2\r\n$3\r\nget\r\n$1\r\nl\r\n",
    ]);
    d.gates.fulfil(d.retries[0]!, Buffer.from("$1\r\nv\r\n"));
    d.endTurn();
    expect(one.replies(), "the write waits on").toEqual(["v"]);
    ring.stopped.clear();
    ring.settle();
    expect(one.replies()).toEqual(["OK"]);
    expect(quorum.replies()).toEqual([null]);
    expect(later.replies(), "what it was asked first counts no more").toEqual([]);
    ring.pass(1500);
    expect(d.expire()).toBe(1);
    d.endTurn();
    expect(later.replies()).toEqual([noQuorum(1, 3, 0, false, true)]);
  });

  test("reads its own writes at DC_QUORUM even if a replica is lost during the read", () => {
    const { ring, d } = fourth();
    const client = d.client(QUORUM);
    const keys = Array.from({ length: 20 }, (_, i) => `mine:${i}`);
    for (const key of keys) client.call("set", key, "v");
    ring.settle();
    client.replies();
    ring.pass(1);
    for (const key of keys) client.call("get", key);
    d.endTurn();
    ring.deliver(3, 0);
    ring.node(0).endTurn();
    ring.deliver(0, 3);
    ring.cut(3, 2);
    ring.settle();
    expect(client.replies()).toEqual(keys.map(() => "v"));
  });

  test("leaves a write to the host if it follows a pending read of the same key", () => {
    const { ring, d } = fourth();
    const client = d.client(ONE);
    client.call("get", "k").call("set", "other", "v").call("set", "k", "w").call("set", "k", "x");
    ring.settle();
    expect(client.hosted).toEqual(["set k w", "set k x"]);
    client.replies();
    client.call("set", "k", "w");
    ring.settle();
    expect(client.replies(), "the read has its reply").toEqual(["OK"]);
  });

  test("does not deliver a late reply of the host to a new request that reuses the slot", () => {
    const { ring, d } = fourth();
    const handedOver = () => {
      const client = d.client(ONE).call("get", "k");
      d.endTurn();
      ring.cut(3, 0);
      d.endTurn();
      ring.link(3, 0);
      return { client, retry: d.retries.at(-1)! };
    };
    const first = handedOver();
    first.client.close();
    // All slots are used again and again, in one order, until the next to be taken is that one,
    // with its generation.
    const { slot } = first.retry;
    const take = (): number => {
      const taken = d.store.kernel.slotOpen(1, 1, 0, 0) >>> 0;
      d.store.kernel.slotSeal(taken);
      d.store.kernel.nextEvent();
      return taken;
    };
    const takeUntil = (isIt: (taken: number) => boolean): number => {
      for (let before = 0; ;) {
        const taken = take();
        if (isIt(taken)) return before;
        before = taken;
      }
    };
    const numberOf = (handle: number) => handle & 0xfffff;
    const oneGeneration = 1 << 20;
    const before = numberOf(takeUntil((taken) => numberOf(taken) === numberOf(slot)));
    takeUntil((taken) => taken === (slot + 1023 * oneGeneration) % (1024 * oneGeneration));
    takeUntil((taken) => numberOf(taken) === before);
    const second = handedOver();
    expect(second.retry.slot).toBe(slot);
    d.gates.fulfil(first.retry, Buffer.from("$5\r\nfirst\r\n"));
    d.endTurn();
    expect(second.client.replies()).toEqual([]);
    d.gates.fulfil(second.retry, Buffer.from("$6\r\nsecond\r\n"));
    d.endTurn();
    expect(second.client.replies()).toEqual(["second"]);
  });

  test("retries a request in the database that was selected when the client sent it", () => {
    const { ring, d } = fourth();
    const client = d.client(ONE).call("get", "k");
    client.select(3);
    d.endTurn();
    ring.cut(3, 0);
    d.endTurn();
    expect(d.retries.map(({ database }) => database)).toEqual([0]);
  });

  test("times out a request that the host does not answer, and ignores the late reply", () => {
    const ring = new WiredKernels({ nodes: 4, sets: [[0, 1, 2]], requestTimeoutMs: 100 });
    const d = ring.node(3);
    const client = d.client(ONE);
    client.call("get", "k");
    d.endTurn();
    ring.cut(3, 0);
    ring.settle();
    ring.pass(100);
    expect(d.expire()).toBe(1);
    ring.settle();
    expect(client.replies()).toEqual([noQuorum(1, 3, 0, false, true)]);
    d.gates.fulfil(d.retries[0]!, Buffer.from("$1\r\nv\r\n"));
    ring.settle();
    expect(client.replies()).toEqual([]);
    expect(d.counter("pendingSlots")).toBe(0);
    expect(d.counter("replyBytes")).toBe(0);
  });

  test.each([
    ["that is older", "old", [0, 1]],
    ["that is older", "old", [1, 0]],
    ["that has nothing", undefined, [0, 1]],
    ["that has nothing", undefined, [1, 0]],
  ] as const)(
    "reads the newer of two values at DC_QUORUM and repairs a replica %s (%s), response order %j",
    (_, older, order) => {
      const { ring, d } = fourth();
      if (older !== undefined) {
        alone(ring.node(0), "set", "k", older);
        ring.pass(1);
      }
      alone(ring.node(1), "set", "k", "new");
      const client = d.client(QUORUM);
      client.call("get", "k");
      d.endTurn();
      for (const node of order) {
        ring.deliver(3, node);
        ring.node(node).endTurn();
        ring.deliver(node, 3);
      }
      ring.settle();
      expect(client.replies()).toEqual(["new"]);
      expect(ring.node(0).value("k")).toBe("new");
    },
  );

  test("completes a write at DC_ONE once one replica has acknowledged", () => {
    const { ring, d } = fourth();
    const client = d.client(ONE);
    client.call("set", "k", "v").call("psetex", "l", "5000", "w").call("setex", "m", "0", "w");
    client.call("set", "n", "v", "ex", "x").call("set", "o", "v", "bad");
    d.endTurn();
    expect(client.replies()).toEqual([]);
    ring.deliver(3, 2);
    ring.node(2).endTurn();
    ring.deliver(2, 3);
    d.endTurn();
    expect(client.replies()).toEqual([
      "OK",
      "OK",
      { error: "ERR invalid expire time in 'setex' command" },
      { error: "ERR value is not an integer or out of range" },
      { error: "ERR syntax error" },
    ]);
    ring.settle();
    const replicas = ring.nodes.slice(0, 3);
    expect(agreed(replicas, "k")).toBe("v");
    expect(agreed(replicas, "l")).toBe("w");
    expect(agreed(replicas, "m")).toBeUndefined();
    expect(d.stamp("k")).toBe("");
  });

  test("completes a write at DC_QUORUM once two replicas have acknowledged, without counting itself", () => {
    const { ring, d } = fourth();
    const client = d.client(QUORUM);
    client.call("set", "k", "v");
    d.endTurn();
    ring.deliver(3, 0);
    ring.node(0).endTurn();
    ring.deliver(0, 3);
    d.endTurn();
    expect(client.replies()).toEqual([]);
    ring.settle();
    expect(client.replies()).toEqual(["OK"]);
    ring.cut(3, 0);
    ring.cut(3, 1);
    client.call("set", "k", "w").call("get", "k");
    expect(client.replies()).toEqual([noQuorum(2, 3, 0), noQuorum(2, 3, 0)]);
  });

  test("counts a deleted key according to what the replicas stored", () => {
    const { ring, d } = fourth();
    const client = d.client(QUORUM);
    client.call("set", "k", "v");
    ring.settle();
    client.call("del", "k").call("del", "k").call("unlink", "l");
    ring.settle();
    expect(client.replies()).toEqual(["OK", 1, 0, 0]);
    expect(agreed(ring.nodes.slice(0, 3), "k")).toBeUndefined();
  });

  test("retries a write with a new stamp if a replica refuses it as stale", () => {
    const { ring, d } = fourth();
    ring.cut(3, 2);
    ring.node(1).store.setNow(START_MS + 1000);
    alone(ring.node(1), "set", "k", "ahead");
    const client = d.client(QUORUM);
    client.call("set", "k", "mine");
    ring.settle();
    expect(client.replies()).toEqual(["OK"]);
    expect(agreed(ring.nodes.slice(0, 2), "k")).toBe("mine");
  });

  test("keeps the order of two writes of one pipeline when the first is refused", () => {
    const { ring, d } = fourth();
    ring.cut(3, 2);
    const client = d.client(QUORUM);
    client.call("set", "k", "first");
    ring.pass(10);
    alone(ring.node(1), "set", "k", "between");
    ring.pass(10);
    client.call("set", "k", "second");
    ring.settle();
    expect(client.replies()).toEqual(["OK", "OK"]);
    expect(agreed([ring.node(0), ring.node(1)], "k")).toBe("second");
  });

  test("leaves read-modify-write commands, multi-key commands and safe reads to the host", () => {
    const { d } = fourth();
    const client = d.client(QUORUM);
    client.call("incr", "k").call("mget", "k", "l").call("mset", "k", "v", "l", "w");
    client.call("del", "k", "l");
    client.call("set", "k", "v", "nx").call("getdel", "k");
    expect(client.hosted).toHaveLength(6);
    const safe = d.client(SAFE);
    safe.call("get", "k");
    expect(safe.hosted).toHaveLength(1);
  });
});

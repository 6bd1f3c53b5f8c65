/**
 * Compares the kernel's framing version 1 with the socket-free state machines, which handle one
 * frame at a time. The same input must produce the same bytes and replies, however it is split and
 * whatever lies between frames.
 */
import { describe, expect, it } from "vitest";
import { DNODE_TYPE } from "../../../../src/codec/dnode.ts";
import { newDnodeCounters } from "../../../../src/link/dnode/counters.ts";
import { DialledConnection } from "../../../../src/link/dnode/dialled-connection.ts";
import { DnodeInbound, type DnodeInboundOptions } from "../../../../src/link/dnode/inbound.ts";
import { DNODE_LIMITS } from "../../../../src/link/dnode/limits.ts";
import { DnodeKernel } from "../../../../src/ring/dynomite/dnode-kernel.ts";
import type { EmbeddedStore } from "../../../../src/store/embedded-store.ts";
import { SELF_FLAG } from "../../../../src/store/kernel/kernel-ring.ts";
import type { ByteStream } from "../../../../src/transport/stream.ts";
import { breadth } from "../../../breadth.ts";
import { codec } from "../../codec/codec-under-test.ts";
import { TestWorld } from "../../link/memory-network.ts";
import { encodeRequest, Harness } from "../../store/harness.ts";
import { RandomSource } from "../../store/random-source.ts";
import { START_MS } from "../../store/store-under-test.ts";
import { three } from "./replicas.ts";
import { noQuorum, QUORUM } from "./wired-kernels.ts";

const bytes = (text: string) => Uint8Array.from(Buffer.from(text, "latin1"));
const text = (data: Uint8Array) => Buffer.from(data).toString("latin1");

function kernelOf(store: EmbeddedStore) {
  const settings = { get: (name: string) => (name === "requestTimeoutMs" ? 5000 : 1 << 26) };
  return new DnodeKernel({
    runtime: { monotonic: () => 0 },
    clock: { now: () => START_MS },
    store,
    settings: settings as never,
    touch: () => {},
  });
}

/** A frame in one of the forms that there are; most are as nodes write them. */
function frame(random: RandomSource, id: number, type: number, payload: string): string {
  const form = random.below(40);
  const junk = form === 0 ? random.pick(["x", "$2015$ 1 3", "\r\n", "   $2014$ 7 3 0 1"]) : "";
  const data = form === 1 ? "dd" : "d";
  const stated = payload.length + (form === 2 ? 1 + random.below(40) : 0);
  const spaces = form === 3 ? " " : "   ";
  const padding = form === 4 ? "0" : "";
  return `${junk}${spaces}$2014$ ${padding}${id} ${type} 0 ${form === 5 ? 2 : 1} ${random.below(2)} *${data.length} ${data} *${stated}\r\n${payload}`;
}

/** Hands bytes over in pieces of random lengths. */
function inPieces(random: RandomSource, all: Uint8Array, take: (piece: Uint8Array) => void): void {
  for (let at = 0; at < all.length;) {
    const length = 1 + random.below(random.chance(0.5) ? 40 : 2000);
    take(all.slice(at, at + length));
    at += length;
  }
}

describe("dnode requests that the kernel serves", () => {
  const key = (random: RandomSource) => random.pick(["a", "b", "key:000000000001", "h"]);

  function payload(random: RandomSource): string {
    switch (random.below(12)) {
      case 0:
        return encodeRequest(["INCR", "n"]);
      case 1:
        return encodeRequest(["DEL", key(random)]);
      case 2:
        return encodeRequest(["SET", key(random), "v", random.pick(["NX", "KEEPTTL", "junk"])]);
      case 3:
        return encodeRequest(["HSET", "h", "f", "v"]);
      case 4:
        return encodeRequest(["set", key(random), "v", "EX", "100"]);
      case 5:
        return "PING\r\n";
      default:
        return random.chance(0.5)
          ? encodeRequest([random.pick(["GET", "get"]), key(random)])
          : encodeRequest([
              "SET",
              key(random),
              "x".repeat(random.pick([0, 1, 3, 9, 10, 150, 3000])),
            ]);
    }
  }

  /**
   * A connection whose requests run in a store of its own; some are answered only when the next
   * bytes have come.
   */
  function served(answersMany: boolean, seed: number) {
    const store = new Harness({ tombstones: true });
    const kernel = kernelOf(store.store);
    const counters = newDnodeCounters();
    const out: string[] = [];
    let many = 0;
    const options: DnodeInboundOptions = {
      codec,
      payload: "redis",
      limits: DNODE_LIMITS,
      counters,
      answerMany: (input) => {
        if (!answersMany) return { count: 0, end: 0 };
        const taken = kernel.answerMany(input, (answers) => out.push(text(answers)));
        many += taken.count;
        return taken;
      },
    };
    const machine = new DnodeInbound(options);
    const late: (() => void)[] = [];
    const random = new RandomSource(seed);
    return {
      store,
      counters,
      get many() {
        return many;
      },
      get sent() {
        return out.join("");
      },
      receive(piece: Uint8Array) {
        for (const answer of late.splice(0)) answer();
        for (const event of machine.received(piece)) {
          if (event.kind !== "request") throw new Error(`${event.kind} of what is readable`);
          const { ticket, payload: command } = event.request;
          const args = codec.parseRequests(command).commands[0]!;
          const reply = bytes(store.raw(...args));
          const answer = () => void out.push(text(machine.answer(ticket, reply).send));
          if (random.chance(0.05)) late.push(answer);
          else answer();
        }
      },
      end() {
        for (const answer of late.splice(0)) answer();
      },
    };
  }

  it("get the same response frames, in the same order, as from the host", () => {
    let many = 0;
    for (let seed = 1; seed <= breadth(8, 80); seed++) {
      const random = new RandomSource(seed);
      const stream: string[] = [];
      for (let id = 1; id <= 150; id++) {
        const type = random.chance(0.03) ? random.pick([4, 6, 99]) : DNODE_TYPE.request;
        stream.push(frame(random, id * 977 ** random.below(4), type, payload(random)));
      }
      const all = bytes(stream.join(""));
      const one = served(false, seed);
      const other = served(true, seed);
      for (const node of [one, other]) {
        inPieces(new RandomSource(seed), all, (piece) => node.receive(piece));
        node.end();
      }
      expect(other.sent, `seed ${seed}`).toBe(one.sent);
      expect(other.counters).toEqual(one.counters);
      for (const name of ["a", "b", "key:000000000001", "n", "h"]) {
        expect(other.store.raw("TYPE", name)).toBe(one.store.raw("TYPE", name));
        expect(other.store.raw("GET", name)).toBe(one.store.raw("GET", name));
      }
      many += other.many;
    }
    // Or nothing was compared.
    expect(many).toBeGreaterThan(breadth(100, 1000));
  });

  it("are answered in full if the responses are much larger than the requests", () => {
    const node = served(true, 1);
    const value = "v".repeat(60_000);
    const set = encodeRequest(["SET", "a", value]);
    const get = encodeRequest(["GET", "a"]);
    const usual = (id: number, type: number, what: string) =>
      `   $2014$ ${id} ${type} 0 1 1 *1 d *${what.length}\r\n${what}`;
    const gets = Array.from({ length: 40 }, (_, i) => usual(i + 2, 3, get));
    node.receive(bytes(usual(1, 3, set) + gets.join("")));
    const reply = `$60000\r\n${value}\r\n`;
    const wanted = gets.map((_, i) => usual(i + 2, 5, reply));
    expect(node.sent === usual(1, 5, "+OK\r\n") + wanted.join("")).toBe(true);
    expect(node.many).toBe(41);
  });
});

describe("dnode requests that the kernel sends", () => {
  /** The connection of a node to a peer, and the frames that it has sent. */
  function connect(kernel: DnodeKernel, link: number) {
    const sent: Uint8Array[] = [];
    const world = new TestWorld();
    const stream: ByteStream = {
      remoteAddress: `peer${link}:1`,
      localAddress: "self:1",
      bufferedBytes: 0,
      start() {},
      pause() {},
      resume() {},
      end() {},
      destroy() {},
      write: (data) => void sent.push(data.slice()),
    };
    let nextId = 1n;
    const ended: string[] = [];
    const connection = new DialledConnection({
      link,
      stream,
      runtime: world,
      codec,
      payload: "redis",
      limits: DNODE_LIMITS,
      counters: newDnodeCounters(),
      sameDc: true,
      proofTimeoutMs: 1000,
      maxQueueBytes: () => 1 << 26,
      nextId(count = 1) {
        nextId += BigInt(count);
        return nextId - BigInt(count);
      },
      proven() {},
      closed(one, reason) {
        ended.push(reason);
        kernel.closed(one);
      },
    });
    kernel.opened(connection);
    const take = () => codec.parseDnodes(Buffer.concat(sent.splice(0))).frames;
    return { connection, take, ended };
  }

  /** The coordinator of three replicas; both others are Dynomite nodes. */
  function coordinator() {
    const { ring, a } = three();
    ring.cut(0, 1);
    ring.cut(0, 2);
    a.setState(SELF_FLAG.withDnode);
    const kernel = kernelOf(a.store);
    const links = [connect(kernel, 1), connect(kernel, 2)] as const;
    const endTurn = () => {
      kernel.flushAll();
      a.endTurn();
      for (const retry of a.retries.splice(0)) {
        a.gates.fulfil(retry, bytes(`$5\r\nagain\r\n`));
      }
      a.endTurn();
    };
    return { ring, a, kernel, links, endTurn };
  }

  it("are valid dnode frames with consecutive IDs, also between the host's own requests", async () => {
    const { a, links, endTurn } = coordinator();
    const client = a.client(QUORUM);
    const commands = [
      ["SET", "k", "v"],
      ["get", "k"],
      ["SET", "k", "w", "EX", "10"],
    ] as const;
    const read = encodeRequest(commands[1]);
    const payloads: string[] = [];
    for (let round = 0; round < 40; round++) {
      for (const words of commands) {
        client.call(...words);
        payloads.push(encodeRequest(words));
      }
      if (round % 3 === 0) endTurn();
      if (round % 4 === 0) {
        for (const { connection } of links) {
          connection.request(bytes(encodeRequest(["STRLEN", "k"])), false, 100).catch(() => {});
        }
        payloads.push(encodeRequest(["STRLEN", "k"]));
      }
    }
    endTurn();
    expect(client.hosted).toEqual([]);
    const sent = links.map(({ take }) => take());
    const isRead = (payload: string) => payload === read;
    const reads = sent.map((frames) => frames.filter(({ payload }) => isRead(text(payload))));
    // A read goes to one of them, and each has some.
    expect(reads[0]!.length + reads[1]!.length).toBe(payloads.filter(isRead).length);
    expect(Math.min(reads[0]!.length, reads[1]!.length)).toBeGreaterThan(5);
    for (const frames of sent) {
      const others = frames.map(({ payload }) => text(payload)).filter((one) => !isRead(one));
      expect(others).toEqual(payloads.filter((one) => !isRead(one)));
      expect(frames.map(({ id }) => Number(id))).toEqual(frames.map((_, i) => i + 1));
      for (const one of frames) {
        const { id, payload, data, statedPayloadLength } = one;
        expect(one).toMatchObject({ type: DNODE_TYPE.request, flags: 0, version: 1, sameDc: true });
        expect([text(data), statedPayloadLength, one.skipped]).toEqual(["d", payload.length, 0]);
        const made = codec.writeDnode({
          id,
          type: DNODE_TYPE.request,
          flags: 0,
          sameDc: true,
          data,
          payload,
        });
        expect(made.length).toBe(one.end - one.start);
      }
    }
  });

  it("get the reply on which a quorum agrees, for random responses split at random points", () => {
    let again = 0;
    for (let seed = 1; seed <= breadth(5, 40); seed++) {
      const random = new RandomSource(seed);
      const { a, links, endTurn } = coordinator();
      const client = a.client(QUORUM, QUORUM, seed % 5 === 0 ? 3 : 2);
      const held = new Map<string, string>();
      const expected: unknown[] = [];
      for (let round = 0; round < 12; round++) {
        const asked: { readonly isSet: boolean; readonly own: string }[] = [];
        for (let i = random.below(12); i >= 0; i--) {
          const name = random.pick(["a", "b", "key:1"]);
          const isSet = random.chance(0.5);
          const value = "x".repeat(random.pick([0, 1, 3, 12, 5000]));
          if (isSet) held.set(name, value);
          client.call(...(isSet ? ["SET", name, value] : ["GET", name]));
          const known = held.get(name);
          const bulk = known === undefined ? "$-1\r\n" : `$${known.length}\r\n${known}\r\n`;
          asked.push({ isSet, own: isSet ? "+OK\r\n" : bulk });
        }
        endTurn();
        const counts = asked.map(() => 0);
        const requestsOf = links.map(({ take }) => take());
        const writes = asked.filter(({ isSet }) => isSet).length;
        // The reads of a turn go to one of both.
        const sizes = requestsOf.map(({ length }) => length).sort((one, other) => one - other);
        expect(sizes).toEqual([writes, asked.length]);
        for (const [link, { connection }] of links.entries()) {
          const requests = requestsOf[link]!;
          const its = [...asked.entries()].filter(
            ([, { isSet }]) => isSet || requests.length > writes,
          );
          let stream = "";
          for (const [at, [i, { own }]] of its.entries()) {
            const isLast = at === its.length - 1;
            const kind = random.below(14);
            if (kind === 0 && !isLast) continue;
            const reply =
              kind === 1
                ? "-ERR gone\r\n"
                : kind === 2
                  ? "$5\r\nother\r\n"
                  : kind === 3
                    ? ":1\r\n"
                    : own;
            if (reply === own) counts[i]!++;
            stream += frame(random, Number(requests[at]!.id), DNODE_TYPE.response, reply);
            // A second answer is no news.
            if (kind === 4)
              stream += frame(random, Number(requests[at]!.id), DNODE_TYPE.response, "+x\r\n");
          }
          inPieces(random, bytes(stream), (piece) => {
            connection.received(piece);
            if (random.chance(0.3)) endTurn();
          });
        }
        endTurn();
        for (const [i, { own, isSet }] of asked.entries()) {
          if (counts[i]! > 0) expected.push(own);
          else expected.push(isSet ? "failed" : "again");
        }
      }
      endTurn();
      const replies = client.replies();
      expect(replies, `seed ${seed}`).toHaveLength(expected.length);
      for (const [i, reply] of replies.entries()) {
        const wanted = expected[i];
        if (wanted === "failed") expect(reply).toEqual(noQuorum(2, 3, 1, true));
        else if (wanted === "again") expect(reply).toBe("again");
        else if (wanted === "+OK\r\n") expect(reply).toBe("OK");
        else if (wanted === "$-1\r\n") expect(reply).toBe(null);
        else expect(`$${String(reply).length}\r\n${reply}\r\n`).toBe(wanted);
        if (wanted === "again") again++;
      }
      expect(client.hosted).toEqual([]);
      expect(links.map(({ ended, connection }) => [ended, connection.isOpen])).toEqual([
        [[], true],
        [[], true],
      ]);
    }
    expect(again).toBeGreaterThan(breadth(0, 3));
  });

  it("are retried by the host if the only peer asked for a read disagrees or times out", () => {
    const { ring, a, links, endTurn } = coordinator();
    const client = a.client(QUORUM);
    client.call("SET", "k", "v").call("GET", "k").call("GET", "k");
    endTurn();
    const answer = (id: number, reply: string) =>
      links[0].connection.received(
        bytes(`   $2014$ ${id} 5 0 1 1 *1 d *${reply.length}\r\n${reply}`),
      );
    answer(1, "+OK\r\n");
    answer(2, "$1\r\nw\r\n");
    endTurn();
    expect(client.replies()).toEqual(["OK", "again"]);
    ring.pass(5000 / 16);
    expect(a.expire()).toBe(1);
    endTurn();
    expect(client.replies()).toEqual(["again"]);
    // Later answers are ignored.
    answer(3, "$1\r\nv\r\n");
    endTurn();
    expect(client.replies()).toEqual([]);
    expect(a.counter("replyBytes")).toBe(0);
  });

  it("fail if they are writes and the connections are lost, while the host retries reads", () => {
    const { a, links, endTurn } = coordinator();
    const client = a.client(QUORUM);
    client.call("SET", "k", "v").call("GET", "k");
    endTurn();
    links[0].connection.closed();
    endTurn();
    expect(client.replies()).toEqual([]);
    links[1].connection.closed();
    endTurn();
    expect(client.replies()).toEqual([noQuorum(2, 3, 1, true), "again"]);
    // Without a connected replica, the host writes the error.
    client.call("GET", "k");
    expect(client.hosted).toEqual(["GET k"]);
  });

  it.each([
    ["an id that was never sent", 99],
    ["the id after the last one sent", 2],
  ])("close the connection on a response with %s", (_, id) => {
    const { a, links, endTurn } = coordinator();
    a.client(QUORUM).call("SET", "k", "v");
    endTurn();
    links[0].connection.received(bytes(`   $2014$ ${id} 5 0 1 1 *1 d *5\r\n+OK\r\n`));
    expect(links[0].ended).toEqual(["rejected: UNKNOWN_ID"]);
  });

  it("exclude unsupported commands, levels and request forms, which go to the host", () => {
    const { a, links } = coordinator();
    const client = a.client(QUORUM);
    client.call("DEL", "k").call("SET", "k", "v", "NX").call("GET", "").write("GET inline\r\n");
    a.client(2).call("SET", "k", "v");
    expect(client.hosted).toEqual(["DEL k", "SET k v NX", "GET ", "GET inline"]);
    expect(links.map(({ take }) => take().length)).toEqual([0, 0]);
  });
});

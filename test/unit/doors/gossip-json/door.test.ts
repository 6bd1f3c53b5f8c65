// Tests the gossip JSON listener of a standalone node over in-memory streams: which clients are
// accepted and which are disconnected.
import { describe, expect, it } from "vitest";
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { openMetrics } from "../../../../src/doors/admin-http/open-metrics.ts";
import { listenGossipJson } from "../../../../src/doors/gossip-json/listen.ts";
import { loadCodec } from "../../../../src/runtime/node/codec.ts";
import type { ByteStream } from "../../../../src/transport/stream.ts";
import { TestClient, TestNode } from "../../server/node-under-test.ts";

const codec = loadCodec();

class GossipNode extends TestNode {
  #acceptGossip: (stream: ByteStream) => void = () => {};

  constructor(settings: Partial<SettingValues> = {}) {
    super(settings);
    listenGossipJson(
      this.served,
      (accept) => {
        this.#acceptGossip = accept;
        return Promise.resolve({ host: "127.0.0.1", port: 8103, close: () => Promise.resolve() });
      },
      codec,
    );
  }

  program(remoteAddress = "127.0.0.1:60000"): TestClient {
    const program = new TestClient(remoteAddress);
    this.#acceptGossip(program);
    return program;
  }

  metric(name: string): number {
    const line = openMetrics(this.served.metrics)
      .split("\n")
      .find((one) => one.startsWith(`${name} `));
    return Number(line?.split(" ")[1]);
  }
}

function frame(body: string): string {
  const length = body.length;
  return String.fromCharCode(0, 0, length >> 8, length & 0xff) + body;
}

const PING = frame('{"Ping":{"sender_id":"x","seq":7}}');
const PONG = frame('{"Pong":{"sender_id":"alone","seq":7}}');

function ask(program: TestClient): string {
  program.sendBytes(PING);
  return program.take();
}

describe("a JSON gossip client", () => {
  it("on this machine gets replies, and can write to the cluster map", () => {
    const node = new GossipNode();
    const program = node.program();
    expect(ask(program)).toBe(PONG);
    program.sendBytes(frame('{"Gossip":{"sender_id":"p","key":"k","value":5,"version":3}}'));
    expect(node.served.node.map.entry("k")).toMatchObject({ value: 5n, version: 3n, writer: "p" });
    expect(node.served.clientCount).toBe(1);
  });

  it("on another machine is refused until protected mode is off, whatever password is set", () => {
    const node = new GossipNode({ password: "secret" });
    expect(node.program("10.0.0.9:1234").closed).toBe(true);
    expect(node.metric("ringlet_gossip_json_rejected_total")).toBe(1);
    expect(ask(node.program())).toBe(PONG);
    node.served.node.settings.set("protectedMode", false);
    expect(ask(node.program("10.0.0.9:1234"))).toBe(PONG);
  });

  it("is refused at the connection limit until another client disconnects", () => {
    const node = new GossipNode({ gossipJsonMaxConnections: 2 });
    const [one] = [node.program(), node.program()];
    expect(node.program().closed).toBe(true);
    one!.sendBytes(frame("junk"));
    expect(one!.closed).toBe(true);
    expect(ask(node.program())).toBe(PONG);
  });

  it("is disconnected if it stalls in the middle of a message, but not if it is idle", async () => {
    const node = new GossipNode({ stalledRequestMs: 1000 });
    const [half, silent] = [node.program(), node.program()];
    half.sendBytes(PING.slice(0, 9));
    await node.runtime.advance(900);
    expect(half.closed).toBe(false);
    await node.runtime.advance(300);
    expect([half.closed, silent.closed]).toEqual([true, false]);
    expect(node.metric('ringlet_gossip_json_closed_total{reason="stalled"}')).toBe(1);
  });

  it("is disconnected after the idle timeout, if one is set", async () => {
    const node = new GossipNode({ idleTimeoutSeconds: 2 });
    const [talking, silent] = [node.program(), node.program()];
    for (let i = 0; i < 5; i++) {
      await node.runtime.advance(1000);
      expect(ask(talking)).toBe(PONG);
    }
    expect([talking.closed, silent.closed]).toEqual([false, true]);
    expect(node.metric('ringlet_gossip_json_closed_total{reason="idle"}')).toBe(1);
  });

  it("is disconnected when the node drains, and new clients are refused", async () => {
    const node = new GossipNode();
    const program = node.program();
    const drained = node.served.drain();
    expect(program.closed).toBe(true);
    expect(node.program().closed).toBe(true);
    expect(await drained).toBe(0);
  });
});

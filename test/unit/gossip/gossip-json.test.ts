/**
 * Tests gossip JSON: the exact bytes of the five messages, input split at any point, and the
 * responses to invalid input.
 */
import { describe, expect, it } from "vitest";
import { Settings } from "../../../src/base/settings/settings.ts";
import { ClusterMap } from "../../../src/gossip/cluster-map.ts";
import {
  decodeGossip,
  encodeGossip,
  type GossipMessage,
  LENGTH_BYTES,
} from "../../../src/gossip/gossip-json.ts";
import {
  GossipJsonPeer,
  type GossipRefusal,
  gossipJsonLimits,
} from "../../../src/gossip/gossip-json-peer.ts";
import { MAX_U64 } from "../../../src/gossip/map-entry.ts";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { breadth } from "../../breadth.ts";

const codec = loadCodec();

/** The bodies that programs of this protocol write, with their lengths. */
const GOLDEN: readonly (readonly [string, number, GossipMessage])[] = [
  [
    '{"Gossip":{"sender_id":"node-1","key":"alpha","value":99,"version":7}}',
    70,
    { type: "Gossip", sender_id: "node-1", key: "alpha", value: 99n, version: 7n },
  ],
  ['{"Ping":{"sender_id":"node-2","seq":42}}', 40, { type: "Ping", sender_id: "node-2", seq: 42n }],
  ['{"Pong":{"sender_id":"b","seq":1}}', 34, { type: "Pong", sender_id: "b", seq: 1n }],
  [
    '{"Replicate":{"leader_id":"leader","index":100,"term":3,"checksum":3735928559}}',
    79,
    { type: "Replicate", leader_id: "leader", index: 100n, term: 3n, checksum: 0xdeadbeefn },
  ],
  [
    '{"ReplicateAck":{"follower_id":"c","index":5,"success":true}}',
    61,
    { type: "ReplicateAck", follower_id: "c", index: 5n, success: true },
  ],
];

function frame(body: string | Uint8Array, length?: number): Uint8Array {
  const bytes = typeof body === "string" ? new TextEncoder().encode(body) : body;
  const whole = new Uint8Array(LENGTH_BYTES + bytes.length);
  new DataView(whole.buffer).setUint32(0, length ?? bytes.length);
  whole.set(bytes, LENGTH_BYTES);
  return whole;
}

function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

describe("JSON gossip messages", () => {
  it.each(GOLDEN)("round-trip: %s", (body, length, message) => {
    expect(body).toHaveLength(length);
    expect(decodeGossip(new TextEncoder().encode(body))).toEqual(message);
    expect(encodeGossip(message)).toEqual(frame(body));
  });

  it("keep all 64 bits of a number", () => {
    const body = `{"Ping":{"sender_id":"x","seq":${MAX_U64}}}`;
    expect(decodeGossip(new TextEncoder().encode(body))).toMatchObject({ seq: MAX_U64 });
  });

  it.each([
    '{"Ping":{"sender_id":"x","seq":1,"more":{"deep":[1,{"seq":2}]}}}',
    ' { "Ping" : { "seq" : 1 , "sender_id" : "x" } } ',
    '{"Ping":{"s\\u0065nder_id":"\\u0078","seq":1}}',
  ])("are parsed despite extra fields, white space or escapes: %s", (body) => {
    const read = decodeGossip(new TextEncoder().encode(body));
    expect(read).toEqual({ type: "Ping", sender_id: "x", seq: 1n });
  });

  it("preserve strings that contain JSON syntax", () => {
    const sender_id = 'i5 "\\ {1:2} \u2028 ä';
    const ping: GossipMessage = { type: "Ping", sender_id, seq: 5n };
    expect(decodeGossip(encodeGossip(ping).subarray(LENGTH_BYTES))).toEqual(ping);
  });

  it.each([
    "",
    "junk",
    "null",
    "[]",
    "7",
    '"Ping"',
    "{}",
    '{"Ping":null}',
    '{"Ping":[]}',
    '{"Ping":{}}',
    '{"ping":{"sender_id":"x","seq":1}}',
    '{"Join":{"sender_id":"x","seq":1}}',
    '{"Ping":{"sender_id":"x","seq":1},"Pong":{"sender_id":"x","seq":1}}',
    '{"Ping":{"sender_id":"x","seq":-1}}',
    '{"Ping":{"sender_id":"x","seq":1.0}}',
    '{"Ping":{"sender_id":"x","seq":1e3}}',
    '{"Ping":{"sender_id":"x","seq":"1"}}',
    '{"Ping":{"sender_id":"x","seq":"i1"}}',
    '{"Ping":{"sender_id":"x","seq":18446744073709551616}}',
    `{"Ping":{"sender_id":"x","seq":${"9".repeat(500)}}}`,
    '{"Ping":{"sender_id":1,"seq":1}}',
    '{"Ping":{"seq":1}}',
    '{"Ping":{"sender_id":"x","seq":01}}',
    '{"ReplicateAck":{"follower_id":"c","index":5,"success":1}}',
    '{"Ping":{"__proto__":{"sender_id":"x"},"seq":1}}',
  ])("are rejected if malformed: %s", (body) => {
    const bad = expect.objectContaining({ code: "BAD_GOSSIP" });
    expect(() => decodeGossip(new TextEncoder().encode(body))).toThrow(bad);
  });

  it("are parsed with very long strings, and rejected with huge numbers or deep nesting", () => {
    const many = breadth(100_000, 1_000_000);
    const ping = (sender: string, seq = "1") =>
      new TextEncoder().encode(`{"Ping":{"sender_id":"${sender}","seq":${seq}}}`);
    expect(decodeGossip(ping("\\n".repeat(many)))).toMatchObject({ sender_id: "\n".repeat(many) });
    expect(decodeGossip(ping("1".repeat(many)))).toMatchObject({ sender_id: "1".repeat(many) });
    const bad = expect.objectContaining({ code: "BAD_GOSSIP" });
    expect(() => decodeGossip(ping("x", "9".repeat(many)))).toThrow(bad);
    expect(() => decodeGossip(ping("x", "[".repeat(many)))).toThrow(bad);
    const deep = `${"[".repeat(many)}${"]".repeat(many)}`;
    expect(() => decodeGossip(ping("x", deep))).toThrow(bad);
  });

  it("are rejected if they are not valid UTF-8", () => {
    const body = new TextEncoder().encode('{"Ping":{"sender_id":"x","seq":1}}');
    body[body.indexOf("x".charCodeAt(0))] = 0xff;
    expect(() => decodeGossip(body)).toThrow(/not UTF-8/);
  });
});

class Program {
  readonly map: ClusterMap;
  readonly answers: string[] = [];
  readonly refused: GossipRefusal[] = [];
  readonly peer: GossipJsonPeer;

  constructor({ maxEntries = 100, maxBodyBytes = 1024, maxVersionAhead = 1000 } = {}) {
    this.map = new ClusterMap({ self: "here", maxEntries: () => maxEntries });
    this.peer = new GossipJsonPeer({
      map: this.map,
      codec,
      limits: { maxBodyBytes, maxVersionAhead },
      now: () => 0,
      counted: () => {},
      refused: (why) => this.refused.push(why),
    });
  }

  send(bytes: Uint8Array): this {
    this.peer.received(bytes, (answer) => this.answers.push(text(answer.subarray(LENGTH_BYTES))));
    return this;
  }

  gossip(fields: {
    key?: string;
    value?: bigint;
    version: bigint;
    sender_id?: string;
  }): Uint8Array {
    const message = { type: "Gossip", sender_id: "p", key: "k", value: 1n, ...fields } as const;
    const bytes = encodeGossip(message);
    this.send(bytes);
    return bytes.subarray(LENGTH_BYTES);
  }

  /** Whether a Replicate of this payload is acknowledged. */
  holds(payload: Uint8Array): boolean {
    const checksum = BigInt(codec.crc32(payload));
    this.send(encodeGossip({ type: "Replicate", leader_id: "p", index: 5n, term: 1n, checksum }));
    const answer = this.answers.pop();
    if (answer === '{"ReplicateAck":{"follower_id":"here","index":5,"success":true}}') return true;
    expect(answer).toBe('{"ReplicateAck":{"follower_id":"here","index":5,"success":false}}');
    return false;
  }
}

describe("a connection", () => {
  const CONVERSATION = GOLDEN.map(([body]) => frame(body));
  const ANSWERS = [
    '{"Pong":{"sender_id":"here","seq":42}}',
    '{"ReplicateAck":{"follower_id":"here","index":100,"success":false}}',
  ];
  const bytes = Uint8Array.from(CONVERSATION.flatMap((each) => [...each]));

  it("answers Ping and Replicate, applies Gossip and ignores other messages, wherever it is split", () => {
    for (let at = 0; at <= bytes.length; at++) {
      const program = new Program().send(bytes.subarray(0, at)).send(bytes.subarray(at));
      expect([at, program.answers]).toEqual([at, ANSWERS]);
      expect(program.map.newest("alpha")).toMatchObject({
        value: 99n,
        version: 7n,
        writer: "node-1",
      });
      expect(program.peer.hasPart).toBe(false);
    }
    const program = new Program();
    for (const byte of bytes) program.send(Uint8Array.of(byte));
    expect(program.answers).toEqual(ANSWERS);
  });

  it("acknowledges a Replicate only if its payload is the key's newest entry", () => {
    const program = new Program();
    const first = program.gossip({ version: 5n });
    expect(program.holds(first)).toBe(true);
    expect(program.holds(new TextEncoder().encode("never sent"))).toBe(false);
    const second = program.gossip({ version: 6n, value: 2n });
    expect([program.holds(first), program.holds(second)]).toEqual([false, true]);
    const refused = program.gossip({ version: 4n, value: 3n });
    expect(program.holds(refused)).toBe(false);
    program.map.delete("k");
    expect(program.holds(second)).toBe(false);
  });

  it("acknowledges any Replicate until the first Gossip entry arrives", () => {
    const program = new Program();
    expect(program.holds(new TextEncoder().encode("a proposal"))).toBe(true);
    program.gossip({ version: 0n });
    expect(program.holds(new TextEncoder().encode("a proposal"))).toBe(false);
  });

  it("keeps the first of two values that a client sends with the same version", () => {
    const program = new Program();
    program.gossip({ value: 10n, version: 1n });
    program.gossip({ value: 99n, version: 1n });
    expect([program.map.get("k"), program.refused]).toEqual([10n, ["superseded"]]);
    program.gossip({ value: 42n, version: 2n });
    expect(program.map.get("k")).toBe(42n);
  });

  it.each([
    [{}, 1n],
    [{ mapMaxVersionAhead: 10 }, undefined],
  ])("limits how far a version may be ahead, with %j", (settings, value) => {
    const program = new Program(gossipJsonLimits(new Settings(settings)));
    program.gossip({ version: 11n });
    expect(program.map.get("k")).toBe(value);
  });

  it("remembers only the last 64 payloads for acknowledgements", () => {
    const program = new Program();
    const first = program.gossip({ version: 1n });
    for (let i = 0; i < 64; i++) program.gossip({ key: `k${i}`, version: 1n });
    expect(program.holds(first)).toBe(false);
    expect(program.map.get("k")).toBe(1n);
  });

  it("refuses and counts invalid entries, and stays open", () => {
    const program = new Program({ maxEntries: 2 });
    program.gossip({ key: "phantom", version: 0n });
    program.gossip({ version: 1001n });
    program.gossip({ key: "x".repeat(1025 - 100), version: 1n });
    program.gossip({ version: 1000n });
    program.gossip({ version: 999n });
    program.gossip({ key: "third", version: 1n });
    expect(program.refused).toEqual(["version-zero", "version-ahead", "superseded", "map-full"]);
    expect([program.map.size, program.map.get("phantom"), program.map.get("k")]).toEqual([
      2,
      undefined,
      1n,
    ]);
    expect(program.map.clock).toBe(1000n);
    // The highest version seen has grown, and so has the highest version accepted.
    program.gossip({ version: 2000n, value: 9n });
    expect(program.map.get("k")).toBe(9n);
  });

  it("refuses keys and senders that are too long", () => {
    const program = new Program({ maxBodyBytes: 4096 });
    program.gossip({ key: "x".repeat(1025), version: 1n });
    program.gossip({ sender_id: "x".repeat(256), version: 1n });
    expect(program.refused).toEqual(["too-long", "too-long"]);
    expect(program.map.size).toBe(0);
  });

  it("fails on an empty message, or on a length over the limit before the body arrives", () => {
    const long = Uint8Array.of(0xff, 0xff, 0xff, 0xff);
    const tooLong = expect.objectContaining({ code: "GOSSIP_TOO_LONG" });
    expect(() => new Program().send(long)).toThrow(tooLong);
    expect(() => new Program({ maxBodyBytes: 70 }).send(frame(GOLDEN[0]![0]))).not.toThrow();
    expect(() => new Program({ maxBodyBytes: 69 }).send(frame(GOLDEN[0]![0]))).toThrow(tooLong);
    expect(() => new Program().send(frame(""))).toThrow(/it is empty/);
  });

  it("answers earlier messages before it fails on malformed input", () => {
    const program = new Program();
    expect(() => program.send(Uint8Array.from([...bytes, ...frame("junk")]))).toThrow(/not JSON/);
    expect(program.answers).toEqual(ANSWERS);
  });
});

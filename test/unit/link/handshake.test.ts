/** Tests how two nodes authenticate each other, and when they refuse a link. */
import { describe, expect, test } from "vitest";
import { fromLatin1, latin1 } from "../../../src/base/latin1.ts";
import { concat } from "../../../src/codec/concat.ts";
import { DNODE_TYPE } from "../../../src/codec/dnode.ts";
import { CapabilityRegistry } from "../../../src/link/capability.ts";
import { bodyFrame, CONTROL, frameBody, textFrame } from "../../../src/link/control-frame.ts";
import { frameHead, newFrame } from "../../../src/link/frame.ts";
import { FrameSplitter } from "../../../src/link/frame-splitter.ts";
import {
  Handshake,
  type HandshakeEnd,
  type HandshakeOptions,
  type Refusal,
} from "../../../src/link/handshake.ts";
import { decodeHello, encodeHello, type Hello, type LinkRole } from "../../../src/link/hello.ts";
import { LINK_LIMITS } from "../../../src/link/limits.ts";
import {
  MAX_ADVERTISEMENT_BYTES,
  MAX_MORE_BYTES,
  markerFrame,
  OpeningReader,
} from "../../../src/link/opening.ts";
import {
  ANTI_ENTROPY,
  aead,
  COMPRESSION,
  FRAMING,
  names,
  numbers,
  ringletCapabilities,
  VALUE_STAMPS,
} from "../../../src/link/ringlet-capabilities.ts";
import { nodeLinkCrypto } from "../../../src/runtime/node/cluster/link-crypto.ts";
import { breadth } from "../../breadth.ts";
import { codec, SECRET } from "./link-under-test.ts";

const SECRET_BYTES = new TextEncoder().encode(SECRET);
const NO_SECRET = new Uint8Array(0);

function helloOf(who: LinkRole, secured: boolean, nonceByte: number): Hello {
  return {
    who,
    nonce: new Uint8Array(32).fill(nonceByte),
    secured,
    boot: { startedAt: 1000, id: "0123456789abcdef" },
    attempt: who === "dialler" ? 1 : 0,
    facts: {
      cluster: "test",
      datacenter: "dc",
      rack: who,
      tokens: ["1"],
      epoch: "e",
      now: 5,
      state: { fenced: false },
    },
  };
}

interface Side {
  readonly secret?: Uint8Array;
  readonly previousSecret?: Uint8Array;
  readonly acceptsNoSecret?: boolean;
  readonly registry?: CapabilityRegistry;
  readonly nonceByte?: number;
  readonly admit?: HandshakeOptions["admit"];
  readonly crypto?: HandshakeOptions["crypto"];
  readonly requireEncryption?: boolean;
  readonly servesDnode?: boolean;
}

function side(role: LinkRole, options: Side = {}): Handshake {
  const { secret = SECRET_BYTES, crypto = nodeLinkCrypto } = options;
  const canEncrypt = secret.length > 0 && crypto.aes256Gcm !== undefined;
  return new Handshake({
    role,
    codec,
    crypto,
    registry: options.registry ?? new CapabilityRegistry(ringletCapabilities(canEncrypt)),
    secret,
    previousSecret: options.previousSecret ?? NO_SECRET,
    acceptsNoSecret: options.acceptsNoSecret ?? false,
    requireEncryption: options.requireEncryption ?? false,
    servesDnode: options.servesDnode ?? false,
    limits: LINK_LIMITS,
    hello: () =>
      helloOf(role, secret.length > 0, options.nonceByte ?? (role === "dialler" ? 1 : 2)),
    admit: options.admit ?? (() => ({ link: 7 })),
  });
}

interface Outcome {
  readonly dialler: HandshakeEnd | undefined;
  readonly acceptor: HandshakeEnd | undefined;
  /** All that each side sent. */
  readonly sent: Record<LinkRole, Uint8Array>;
}

type Pass = (from: LinkRole, bytes: Uint8Array) => Uint8Array[];

/** Lets two sides talk; `pass` says in which pieces bytes arrive, and may change them. */
function talk(
  dialler: Handshake,
  acceptor: Handshake,
  pass: Pass = (_, bytes) => [bytes],
): Outcome {
  const sides = { dialler, acceptor };
  const ends: Partial<Record<LinkRole, HandshakeEnd>> = {};
  const sent: Record<LinkRole, number[]> = { dialler: [], acceptor: [] };
  const queue: [from: LinkRole, bytes: Uint8Array][] = [];
  const send = (from: LinkRole, bytes: Uint8Array | undefined) => {
    if (bytes === undefined) return;
    sent[from].push(...bytes);
    for (const piece of pass(from, bytes)) queue.push([from, piece]);
  };
  send("dialler", dialler.start());
  send("acceptor", acceptor.start());
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    const to: LinkRole = next[0] === "dialler" ? "acceptor" : "dialler";
    if (ends[to] !== undefined) continue;
    const copy = next[1].slice();
    const { send: answer, end } = sides[to].received(copy);
    copy.fill(0xee);
    send(to, answer);
    if (end !== undefined) ends[to] = end;
  }
  return {
    dialler: ends.dialler,
    acceptor: ends.acceptor,
    sent: {
      dialler: Uint8Array.from(sent.dialler),
      acceptor: Uint8Array.from(sent.acceptor),
    },
  };
}

type Proven = Extract<HandshakeEnd, { kind: "proven" }>;

function proven(end: HandshakeEnd | undefined): Proven {
  if (end?.kind !== "proven") throw new Error(`not proven: ${JSON.stringify(end)}`);
  return end;
}

function refusals({ dialler, acceptor }: Outcome): [kind: string, code: string, text: string][] {
  return [dialler, acceptor].map((end) => {
    if (end?.kind !== "refusing" && end?.kind !== "refused") {
      throw new Error(`no refusal: ${JSON.stringify(end)}`);
    }
    return [end.kind, end.refusal.code, end.refusal.text];
  });
}

/** The version 2 frames in what a side sent. */
function framesOf(sent: Uint8Array): Uint8Array[] {
  const marker = new OpeningReader(codec, 4096).push(sent).find(({ kind }) => kind === "marker");
  if (marker?.kind !== "marker") throw new Error("no marker");
  const frames: Uint8Array[] = [];
  new FrameSplitter(1 << 20).push(marker.rest, (frame) => frames.push(frame.slice()) > 0);
  return frames;
}

test("both sides prove that they know the secret, and derive matching record keys", () => {
  const outcome = talk(side("dialler"), side("acceptor"));
  const dialler = proven(outcome.dialler);
  const acceptor = proven(outcome.acceptor);
  expect(dialler.link).toBe(7);
  expect(dialler.hello.facts.rack).toBe("acceptor");
  expect(acceptor.hello).toEqual({
    ...helloOf("dialler", true, 1),
    capabilities: expect.any(Uint8Array),
  });
  expect(dialler.records!.seal).toEqual(acceptor.records!.open);
  expect(dialler.records!.open).toEqual(acceptor.records!.seal);
  expect(dialler.records!.seal).not.toEqual(dialler.records!.open);
  expect(dialler.agreed.get(FRAMING)).toBe(2);
});

test("record keys differ for each nonce and each secret", () => {
  const keys = [
    {},
    { nonceByte: 9 },
    { secret: new TextEncoder().encode("another secret, as long") },
  ].map((options) => {
    const acceptor = side("acceptor", { ...options, nonceByte: 2 });
    return proven(talk(side("dialler", options), acceptor).dialler).records!.seal.join();
  });
  expect(new Set(keys).size).toBe(3);
});

test("without a secret nothing is encrypted, and aes-256-gcm is not advertised", () => {
  const none = { secret: NO_SECRET };
  const outcome = talk(side("dialler", none), side("acceptor", none));
  expect(proven(outcome.dialler).records).toBeUndefined();
  expect(proven(outcome.acceptor).agreed.value("ringlet_aead")).toBe("none");
  expect(new TextDecoder("latin1").decode(outcome.sent.dialler)).not.toContain("aes");
});

test("the handshake is refused on both sides if one has a secret and cannot encrypt", () => {
  const bare = { crypto: { hmacSha256: nodeLinkCrypto.hmacSha256 } };
  const text = (requires: string) =>
    `the ${requires} of the connection requires encryption, and the link cannot be encrypted; give all nodes the cluster secret, and run them where AES-256-GCM is available`;
  for (const outcome of [
    talk(side("dialler", bare), side("acceptor")),
    talk(side("dialler"), side("acceptor", bare)),
  ]) {
    expect(refusals(outcome)).toEqual([
      ["refusing", "NOT_ENCRYPTED", text("dialler")],
      ["refused", "NOT_ENCRYPTED", text("dialler")],
    ]);
    // The dialler has said nothing about its node.
    const types = framesOf(outcome.sent.dialler).map((frame) => frameHead(frame).type);
    expect(types).toEqual([CONTROL.refuse]);
  }
});

test("a node that also accepts no secret encrypts with every peer that has the secret", () => {
  const [none, both] = [{ secret: NO_SECRET }, { acceptsNoSecret: true }];
  const eitherWay = (one: Side, other: Side) => [
    talk(side("dialler", one), side("acceptor", other)),
    talk(side("dialler", other), side("acceptor", one)),
  ];
  for (const { dialler, acceptor } of eitherWay(both, none)) {
    expect([proven(dialler).records, proven(acceptor).records]).toEqual([undefined, undefined]);
  }
  for (const { dialler, acceptor } of [...eitherWay(both, both), ...eitherWay(both, {})]) {
    expect(proven(dialler).records!.seal).toEqual(proven(acceptor).records!.open);
  }
  for (const outcome of eitherWay(both, { secret: new TextEncoder().encode("x".repeat(16)) })) {
    expect(outcome.acceptor).toMatchObject({ refusal: { code: "SECRET_MISMATCH" } });
  }
  for (const outcome of eitherWay({ ...both, requireEncryption: true }, none)) {
    expect(outcome.acceptor).toMatchObject({ refusal: { code: "NOT_ENCRYPTED" } });
  }
});

test("a handshake has the same result wherever its bytes are split", () => {
  const whole = talk(side("dialler"), side("acceptor"));
  const longest = Math.max(whole.sent.dialler.length, whole.sent.acceptor.length);
  // Some hundred deep comparisons would take longer than the handshakes.
  const textOf = (outcome: typeof whole) =>
    JSON.stringify([proven(outcome.dialler).records, outcome.sent], (_, value: unknown) =>
      value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : value,
    );
  const expected = textOf(whole);
  const wrong: number[] = [];
  for (let cut = 0; cut <= longest; cut += breadth(7, 1)) {
    const passed = { dialler: 0, acceptor: 0 };
    const outcome = talk(side("dialler"), side("acceptor"), (from, bytes) => {
      const at = Math.min(Math.max(cut - passed[from], 0), bytes.length);
      passed[from] += bytes.length;
      return [bytes.subarray(0, at), bytes.subarray(at)].filter(({ length }) => length > 0);
    });
    if (textOf(outcome) !== expected) wrong.push(cut);
  }
  expect(wrong).toEqual([]);
  const bytewise = talk(side("dialler"), side("acceptor"), (_, bytes) =>
    Array.from(bytes, (byte) => Uint8Array.of(byte)),
  );
  expect(bytewise.sent).toEqual(whole.sent);
  expect(proven(bytewise.acceptor).records).toEqual(proven(whole.acceptor).records);
});

test("bytes after the handshake are passed to the session", () => {
  const behind = Uint8Array.of(1, 2, 3);
  const outcome = talk(side("dialler"), side("acceptor"), (from, bytes) => {
    const last = framesOf2(bytes)?.at(-1);
    const isProof =
      from === "acceptor" && last !== undefined && frameHead(last).type === CONTROL.proof;
    return isProof ? [Uint8Array.of(...bytes, ...behind)] : [bytes];
  });
  expect(proven(outcome.dialler).rest).toEqual(behind);
  expect(proven(outcome.acceptor).rest).toEqual(new Uint8Array(0));
});

/** The frames in bytes that begin with one. */
function framesOf2(bytes: Uint8Array): Uint8Array[] | undefined {
  if (bytes[0] === 0x20) return undefined;
  const frames: Uint8Array[] = [];
  new FrameSplitter(1 << 20).push(bytes, (frame) => frames.push(frame.slice()) > 0);
  return frames;
}

test("the dialler opens with a frame of at most 400 bytes that version 1 ignores, then a PING", () => {
  const first = side("dialler").start()!;
  const result = codec.parseDnode(first);
  if (result.status !== "complete") throw new Error(result.status);
  const { frame } = result;
  expect([frame.type, frame.flags, frame.payload.length]).toEqual([
    DNODE_TYPE.cryptoHandshake,
    0,
    0,
  ]);
  expect(result.end).toBeLessThanOrEqual(MAX_ADVERTISEMENT_BYTES);
  expect(new TextDecoder().decode(first.subarray(result.end))).toBe(PROBE);
  const advertised = codec.decodeCapabilities(frame.data).map(({ name }) => name);
  expect(advertised).toEqual([
    "ringlet_aead",
    "ringlet_anti_entropy",
    "ringlet_compression",
    "ringlet_data",
    "ringlet_framing",
    "ringlet_members",
    "ringlet_messages",
    "ringlet_more",
    "ringlet_part_reads",
    "ringlet_value_stamps",
  ]);
  expect(advertised).toEqual(advertised.toSorted());
});

/** The probe that the connecting node sends after its advertisement. A Dynomite node answers it. */
const PROBE = "   $2014$ 0 3 0 1 1 *1 d *14\r\n*1\r\n$4\r\nPING\r\n";

test("the dialler detects a version 1 peer from a reply to its PING, wherever the reply is split", () => {
  const answer = new TextEncoder().encode("   $2014$ 0 5 0 1 1 *1 d *7\r\n+PONG\r\n");
  for (let cut = 0; cut < answer.length; cut++) {
    const dialler = side("dialler");
    dialler.start();
    expect(dialler.received(answer.subarray(0, cut)).end).toBeUndefined();
    expect(dialler.received(answer.subarray(cut)).end).toEqual({ kind: "dnode" });
    // The answer is no traffic of who takes the connection over.
    expect(dialler.unread).toHaveLength(0);
  }
});

test("a PING without an advertisement is treated as version 1 traffic", () => {
  const acceptor = side("acceptor", { servesDnode: true });
  expect(acceptor.received(new TextEncoder().encode(PROBE)).end).toEqual({ kind: "dnode" });
  expect(acceptor.unread).toHaveLength(PROBE.length);
});

test("an acceptor sends nothing until it has read an advertisement, and does not answer the PING", () => {
  const acceptor = side("acceptor");
  expect(acceptor.start()).toBeUndefined();
  const both = side("dialler").start()!;
  const first = both.subarray(0, -PROBE.length);
  for (const byte of first.subarray(0, -1)) {
    expect(acceptor.received(Uint8Array.of(byte))).toEqual({ send: undefined, end: undefined });
  }
  expect(acceptor.hasAdvertisement).toBe(false);
  expect(acceptor.received(first.subarray(-1)).send).toBeDefined();
  expect(acceptor.hasAdvertisement).toBe(true);
  const probe = both.subarray(-PROBE.length);
  expect(acceptor.received(probe)).toEqual({ send: undefined, end: undefined });
});

test("creating a handshake fails if the capabilities of the opening exceed 400 bytes", () => {
  const long = numbers(FRAMING.name, [...Array(50).keys()]);
  expect(() => side("dialler", { registry: new CapabilityRegistry([long]) })).toThrow(
    expect.objectContaining({ code: "ADVERTISEMENT_TOO_LONG" }),
  );
});

const FURTHER = Array.from({ length: 20 }, (_, i) => numbers(`ringlet_further_${i}`, [0, 1]));
const withFurther = {
  registry: new CapabilityRegistry([...ringletCapabilities(true), ...FURTHER]),
};

test("further built-in capabilities are negotiated in the hello, before admission", () => {
  const seen: unknown[] = [];
  const admit: Side["admit"] = (_, agreed) => ({ link: seen.push(agreed.get(FURTHER[19]!)) });
  const both = { ...withFurther, admit };
  const outcome = talk(side("dialler", both), side("acceptor", both));
  expect(seen).toEqual([1, 1]);
  expect(proven(outcome.dialler).agreed.get(FURTHER[0]!)).toBe(1);
  // Dynomite and earlier releases receive the same opening as without them.
  expect(side("dialler", withFurther).start()).toEqual(side("dialler").start());
});

test("a further built-in capability has its lowest value with a peer that does not know it", () => {
  const asDialler = talk(side("dialler", withFurther), side("acceptor"));
  const asAcceptor = talk(side("dialler"), side("acceptor", withFurther));
  expect(proven(asDialler.dialler).agreed.get(FURTHER[0]!)).toBe(0);
  expect(proven(asAcceptor.acceptor).agreed.get(FURTHER[0]!)).toBe(0);
  expect(proven(asDialler.acceptor).agreed.value(FURTHER[0]!.name)).toBeUndefined();
});

test("further built-in capabilities leave the application its 1,024 capabilities", () => {
  const own = Array.from({ length: 1024 }, (_, i) => numbers(`f${i}`, [1, 2]));
  const registry = new CapabilityRegistry([...ringletCapabilities(true), ...FURTHER, ...own]);
  const { agreed } = proven(
    talk(side("dialler", { registry }), side("acceptor", { registry })).dialler,
  );
  expect([agreed.value("f1023"), agreed.get(FURTHER[0]!)]).toEqual([2, 1]);
});

test.each([
  ["renamed", '"capabilities"', '"capabilitiez"', { refusal: { code: "SECRET_MISMATCH" } }],
  ["not hexadecimal", '"capabilities":"4', '"capabilities":"x', { refusal: { code: "BAD_HELLO" } }],
  ["not an advertisement", '"capabilities":"4', '"capabilities":"5', { kind: "broken" }],
])("the handshake fails if the capabilities in the hello are %s", (_, before, after, end) => {
  const outcome = talk(
    side("dialler", withFurther),
    side("acceptor", withFurther),
    (from, bytes) => [
      from === "dialler" ? fromLatin1(latin1(bytes).replace(before, after)) : bytes,
    ],
  );
  expect(outcome.acceptor).toMatchObject(end);
});

/** More than the first frame has room for. */
const MANY = Array.from({ length: 100 }, (_, i) => numbers(`feature ${i}`, [1, 2]));
const withMany = new CapabilityRegistry([...ringletCapabilities(true), ...MANY]);

test("application capabilities that do not fit in the first frame are sent before the hello", () => {
  const outcome = talk(
    side("dialler", { registry: withMany }),
    side("acceptor", { registry: withMany }),
  );
  for (const role of ["dialler", "acceptor"] as const) {
    expect(proven(outcome[role]).agreed.value("feature 99")).toBe(2);
    const types = framesOf(outcome.sent[role]).map((frame) => frameHead(frame).type);
    expect(types).toEqual([CONTROL.capabilities, CONTROL.hello, CONTROL.proof]);
  }
});

test("a peer without support for a second capability frame gets none, and the lowest values apply", () => {
  const released = new CapabilityRegistry(
    ringletCapabilities(true).filter(({ name }) => name !== "ringlet_more"),
  );
  for (const role of ["dialler", "acceptor"] as const) {
    const other = role === "dialler" ? "acceptor" : "dialler";
    const sides = {
      [role]: side(role, { registry: withMany }),
      [other]: side(other, { registry: released }),
    } as Record<LinkRole, Handshake>;
    const outcome = talk(sides.dialler, sides.acceptor);
    expect(proven(outcome[role]).agreed.value("feature 99")).toBe(1);
    expect(proven(outcome[other]).agreed.value("ringlet_framing")).toBe(2);
    const types = framesOf(outcome.sent[role]).map((frame) => frameHead(frame).type);
    expect(types).toEqual([CONTROL.hello, CONTROL.proof]);
  }
});

test("the handshake fails if the second capability frame is removed in transit", () => {
  const take = (bytes: Uint8Array) => {
    const begin = framesOf2(bytes) === undefined ? bytes.length - rest(bytes).length : 0;
    const kept = framesOf2(bytes.subarray(begin))!.filter(
      (frame) => frameHead(frame).type !== CONTROL.capabilities,
    );
    return Uint8Array.of(...bytes.subarray(0, begin), ...kept.flatMap((frame) => [...frame]));
  };
  const rest = (bytes: Uint8Array) => {
    const marker = new OpeningReader(codec, 4096).push(bytes).find(({ kind }) => kind === "marker");
    return marker?.kind === "marker" ? marker.rest : new Uint8Array(0);
  };
  const acceptor = side("acceptor", { registry: withMany });
  const outcome = talk(side("dialler", { registry: withMany }), acceptor, (from, bytes) => [
    from === "acceptor" && rest(bytes).length > 0 ? take(bytes) : bytes,
  ]);
  expect(outcome.acceptor).toMatchObject({ refusal: { code: "SECRET_MISMATCH" } });
});

test("an oversized or repeated second capability frame aborts the handshake", () => {
  const begin = () => {
    const acceptor = side("acceptor", { registry: withMany });
    acceptor.received(side("dialler", { registry: withMany }).start()!);
    acceptor.received(markerFrame(codec));
    return acceptor;
  };
  const frame = bodyFrame(CONTROL.capabilities, codec.encodeCapabilities([]));
  const again = begin();
  expect(again.received(frame).end).toBeUndefined();
  expect(again.received(frame).end).toMatchObject({
    kind: "broken",
    reason: expect.stringMatching(/type 7/),
  });
  const long = newFrame(MAX_MORE_BYTES + 9, CONTROL.capabilities);
  expect(begin().received(long).end).toMatchObject({
    kind: "broken",
    reason: expect.stringMatching(/262152 are/),
  });
  const hello = newFrame(LINK_LIMITS.maxHelloBytes + 1, CONTROL.hello);
  expect(begin().received(hello).end).toMatchObject({
    kind: "broken",
    reason: expect.stringContaining(`${LINK_LIMITS.maxHelloBytes} are`),
  });
});

test("builds with different capabilities agree on the best common value, or else the lowest", () => {
  const future = new CapabilityRegistry([
    numbers(FRAMING.name, [1, 2, 3]),
    names("ringlet_aead", ["none", "aes-256-gcm", "ascon"], ["none", "ascon"]),
    names("ringlet_compression", ["none", "zstd"], ["none", "zstd"]),
    numbers(ANTI_ENTROPY.name, [4, 5]),
    numbers("ringlet_tomorrow", [4]),
  ]);
  for (const [mine, theirs] of [
    [undefined, future],
    [future, undefined],
  ]) {
    const outcome = talk(
      // With a secret, the lack of a common cipher would end the handshake.
      side("dialler", { secret: NO_SECRET, ...(mine && { registry: mine }) }),
      side("acceptor", { secret: NO_SECRET, ...(theirs && { registry: theirs }) }),
    );
    const ends = [proven(outcome.dialler), proven(outcome.acceptor)];
    const [ours, others] = mine === undefined ? ends : ends.toReversed();
    expect(ours!.agreed.get(FRAMING)).toBe(2);
    expect(others!.agreed.value("ringlet_framing")).toBe(2);
    expect(ours!.agreed.get(aead(true))).toBe("none");
    expect(others!.agreed.value("ringlet_aead")).toBe("none");
    expect(ours!.agreed.get(COMPRESSION)).toBe("none");
    // Nothing in common, and not advertised at all: each its floor.
    expect(ours!.agreed.get(ANTI_ENTROPY)).toBe(1);
    expect(others!.agreed.value("ringlet_anti_entropy")).toBe(4);
    expect(ours!.agreed.get(VALUE_STAMPS)).toBe(false);
    expect(ours!.agreed.value("ringlet_tomorrow")).toBeUndefined();
    expect(others!.agreed.value("ringlet_tomorrow")).toBe(4);
    expect(ends.map(({ records }) => records)).toEqual([undefined, undefined]);
  }
});

test("a peer that advertises framing 1 only is a version 1 peer, on both sides, and gets no marker", () => {
  const old = { registry: new CapabilityRegistry([numbers(FRAMING.name, [1])]) };
  const none = { registry: new CapabilityRegistry([VALUE_STAMPS]) };
  for (const peer of [old, none]) {
    for (const outcome of [
      talk(side("dialler", peer), side("acceptor")),
      talk(side("dialler"), side("acceptor", peer)),
    ]) {
      expect(outcome.dialler).toEqual({ kind: "dnode" });
      expect(outcome.acceptor).toEqual({ kind: "dnode" });
      expect(new TextDecoder("latin1").decode(outcome.sent.acceptor)).not.toContain("RINGLET2");
    }
  }
});

test("a peer that sends version 1 traffic instead of an advertisement is treated as version 1", () => {
  const text = (words: string) => new TextEncoder().encode(words);
  for (const type of [DNODE_TYPE.request, DNODE_TYPE.requestForward, DNODE_TYPE.gossipSyn]) {
    const payload = text("*2\r\n$3\r\nGET\r\n$1\r\nk\r\n");
    const data = text("d");
    const frame = codec.writeDnode({ id: 3n, type, flags: 0, sameDc: true, data, payload });
    for (let cut = 0; cut < frame.length; cut++) {
      const acceptor = side("acceptor");
      acceptor.received(frame.subarray(0, cut));
      expect(acceptor.received(frame.subarray(cut)).end).toEqual({ kind: "dnode" });
    }
  }
});

test("an unknown frame of type 6 is skipped", () => {
  const other = codec.writeDnode({
    id: 0n,
    type: DNODE_TYPE.cryptoHandshake,
    flags: 0,
    sameDc: true,
    data: new TextEncoder().encode("something of tomorrow"),
    payload: new Uint8Array(0),
  });
  const acceptor = side("acceptor");
  expect(acceptor.received(other)).toEqual({ send: undefined, end: undefined });
  expect(acceptor.received(side("dialler").start()!).send).toBeDefined();
});

const BROKEN: readonly [what: string, bytes: () => Uint8Array][] = [
  ["a Redis client", () => new TextEncoder().encode("*1\r\n$4\r\nPING\r\n")],
  ["an HTTP client", () => new TextEncoder().encode("GET / HTTP/1.1\r\nHost: a\r\n\r\n")],
  ["random bytes", () => Uint8Array.from({ length: 300 }, (_, i) => (i * 167 + 13) & 0xff)],
  ["a marker before an advertisement", () => markerFrame(codec)],
  [
    "two advertisements",
    () => Uint8Array.of(...side("dialler").start()!, ...side("dialler").start()!),
  ],
  [
    "a truncated advertisement",
    () =>
      codec.writeDnode({
        id: 0n,
        type: DNODE_TYPE.cryptoHandshake,
        flags: 0,
        sameDc: true,
        data: Uint8Array.of(0x43, 0x41, 0x50, 1, 9, 0, 0, 0),
        payload: new Uint8Array(0),
      }),
  ],
  [
    "an oversized opening frame",
    () => new TextEncoder().encode(`   $2014$ 0 6 0 1 1 *9000 ${"x".repeat(8000)}`),
  ],
  [
    "a frame of a non-handshake type",
    () => Uint8Array.of(...side("dialler").start()!, ...markerFrame(codec), ...newFrame(24, 0x10)),
  ],
  [
    "a proof before the hello",
    () =>
      Uint8Array.of(
        ...side("dialler").start()!,
        ...markerFrame(codec),
        ...bodyFrame(CONTROL.proof, new Uint8Array(32)),
      ),
  ],
  [
    "a hello that is too long",
    () =>
      concat([
        side("dialler").start()!,
        markerFrame(codec),
        newFrame(LINK_LIMITS.maxHelloBytes + 1, CONTROL.hello),
      ]),
  ],
];

test.each(BROKEN)("the handshake fails on %s", (_, bytes) => {
  const { end } = side("acceptor").received(bytes());
  expect(end).toMatchObject({ kind: "broken" });
});

test.each(["{", "[]", "{}", '{"who":"dialler"}', '"x"', "\u0000"])(
  "a hello of %j is refused",
  (body) => {
    const acceptor = side("acceptor");
    acceptor.received(side("dialler").start()!);
    const hello = bodyFrame(CONTROL.hello, new TextEncoder().encode(body));
    const { end } = acceptor.received(Uint8Array.of(...markerFrame(codec), ...hello));
    expect(end).toMatchObject({ kind: "refusing", refusal: { code: "BAD_HELLO" } });
  },
);

test("every field of a hello is checked", () => {
  const whole = JSON.parse(new TextDecoder().decode(encodeHello(helloOf("dialler", true, 1))));
  const decode = (wire: unknown) => decodeHello(new TextEncoder().encode(JSON.stringify(wire)));
  expect(decode(whole)).toEqual(helloOf("dialler", true, 1));
  for (const field of Object.keys(whole)) {
    for (const value of [undefined, null, 5.5, "x", [], [1], {}]) {
      if (field === "nonce" && value === whole.nonce) continue;
      expect(
        decode({ ...whole, [field]: value }),
        `${field} = ${JSON.stringify(value)}`,
      ).toBeUndefined();
    }
  }
  for (const field of Object.keys(whole.facts)) {
    for (const value of [undefined, null, true, [1]]) {
      const facts = { ...whole.facts, [field]: value };
      expect(decode({ ...whole, facts }), `${field} = ${JSON.stringify(value)}`).toBeUndefined();
    }
  }
});

test("a different secret is refused, with the reason on both sides", () => {
  const other = { secret: new TextEncoder().encode("another secret, as long") };
  const outcome = talk(side("dialler", other), side("acceptor"));
  const text = "the cluster secrets of the two nodes differ; give all nodes the same one";
  expect(refusals(outcome)).toEqual([
    ["refused", "SECRET_MISMATCH", text],
    ["refusing", "SECRET_MISMATCH", text],
  ]);
  // The acceptor has proven nothing to a dialler that knows no secret.
  const types = framesOf(outcome.sent.acceptor).map((frame) => frameHead(frame).type);
  expect(types).toEqual([CONTROL.hello, CONTROL.refuse]);
});

test("a secret on one side only is refused, with the reason on both sides", () => {
  const none = { secret: NO_SECRET };
  const text = (has: string, lacks: string) =>
    `the ${has} of the connection has a cluster secret and the ${lacks} has none; give all nodes the same one`;
  expect(refusals(talk(side("dialler", none), side("acceptor")))).toEqual([
    ["refusing", "SECRET_MISSING", text("acceptor", "dialler")],
    ["refused", "SECRET_MISSING", text("acceptor", "dialler")],
  ]);
  expect(refusals(talk(side("dialler"), side("acceptor", none)))).toEqual([
    ["refusing", "SECRET_MISSING", text("dialler", "acceptor")],
    ["refused", "SECRET_MISSING", text("dialler", "acceptor")],
  ]);
});

test("a peer that is not admitted is refused, with the reason on both sides", () => {
  const admit = (): Refusal => ({ code: "NOT_ADMITTED", text: "the cluster names differ" });
  expect(refusals(talk(side("dialler", { admit }), side("acceptor")))).toEqual([
    ["refusing", "NOT_ADMITTED", "the cluster names differ"],
    ["refused", "NOT_ADMITTED", "the cluster names differ"],
  ]);
  expect(refusals(talk(side("dialler"), side("acceptor", { admit })))).toEqual([
    ["refused", "NOT_ADMITTED", "the cluster names differ"],
    ["refusing", "NOT_ADMITTED", "the cluster names differ"],
  ]);
});

test("a peer's refusal text is truncated to one short line, and unknown codes become UNKNOWN", () => {
  const dialler = side("dialler");
  const opening = talk(side("dialler"), side("acceptor")).sent.acceptor;
  const upToMarker = opening.subarray(
    0,
    opening.length - framesOf(opening).reduce((sum, { length }) => sum + length, 0),
  );
  dialler.received(upToMarker);
  const { end } = dialler.received(
    textFrame(CONTROL.refuse, `EVIL a\n\u001b[31m${"b".repeat(5000)}`),
  );
  if (end?.kind !== "refused") throw new Error(JSON.stringify(end));
  expect(end.refusal.code).toBe("UNKNOWN");
  expect(end.refusal.text).toMatch(/^EVIL a {2}\[31mb+$/);
  expect(end.refusal.text.length).toBeLessThanOrEqual(300);
});

test("a proof replayed on another connection is refused", () => {
  const genuine = talk(side("dialler"), side("acceptor"));
  const acceptor = side("acceptor", { nonceByte: 77 });
  const { send, end } = acceptor.received(genuine.sent.dialler);
  expect(end).toMatchObject({ kind: "refusing", refusal: { code: "SECRET_MISMATCH" } });
  expect(framesOf(send!).map((frame) => frameHead(frame).type)).toEqual([
    CONTROL.hello,
    CONTROL.refuse,
  ]);
});

test("a node's own handshake messages are refused if they are reflected back", () => {
  // A stranger without the secret sends back what it gets.
  const dialler = side("dialler");
  const echoed = dialler.received(dialler.start()!);
  expect(echoed).toEqual({ send: undefined, end: undefined });
  const acceptor = side("acceptor");
  const { send } = acceptor.received(side("dialler").start()!);
  const [hello] = framesOf(send!);
  const reflected = acceptor.received(Uint8Array.of(...markerFrame(codec), ...hello!));
  expect(reflected.end).toMatchObject({ kind: "refusing", refusal: { code: "REFLECTED" } });

  // And with the role changed in the hello, the acceptor's own proof would be needed in the
  // dialler's place.
  const second = side("acceptor");
  second.received(side("dialler").start()!);
  const changed = { ...decodeHello(frameBody(hello!))!, who: "dialler" as const };
  const proof = framesOf(talk(side("dialler"), side("acceptor")).sent.acceptor)[1]!;
  const { end } = second.received(
    Uint8Array.of(
      ...markerFrame(codec),
      ...bodyFrame(CONTROL.hello, encodeHello(changed)),
      ...proof,
    ),
  );
  expect(end).toMatchObject({ kind: "refusing", refusal: { code: "SECRET_MISMATCH" } });
});

test("an acceptor without the secret cannot answer with the dialler's own proof", () => {
  const dialler = side("dialler");
  const opening = talk(side("dialler"), side("acceptor")).sent.acceptor;
  const hello = framesOf(opening)[0]!;
  const upToHello = opening.subarray(0, opening.length - framesOf(opening)[1]!.length);
  expect(upToHello.subarray(-hello.length)).toEqual(hello);
  const { send } = dialler.received(upToHello);
  const proof = framesOf(send!)[1]!;
  expect(frameHead(proof).type).toBe(CONTROL.proof);
  expect(dialler.received(proof).end).toMatchObject({
    kind: "refusing",
    refusal: { code: "SECRET_MISMATCH" },
  });
});

test("the handshake fails if anything sent before the proof is changed in transit", () => {
  const whole = talk(side("dialler"), side("acceptor"));
  const strip = (bytes: Uint8Array): Uint8Array => {
    const result = codec.parseDnode(bytes);
    if (result.status !== "complete") throw new Error(result.status);
    const entries = codec
      .decodeCapabilities(result.frame.data)
      .map((entry) =>
        entry.name === "ringlet_aead" ? { ...entry, values: [entry.values[0]!] } : entry,
      );
    const data = codec.encodeCapabilities(entries);
    return Uint8Array.of(
      ...codec.writeDnode({ ...result.frame, data }),
      ...bytes.subarray(result.end),
    );
  };
  // Somebody between them takes encryption out of an advertisement.
  let first = true;
  const outcome = talk(side("dialler"), side("acceptor"), (from, bytes) => {
    if (from !== "dialler" || !first) return [bytes];
    first = false;
    return [strip(bytes)];
  });
  expect(outcome.acceptor).toMatchObject({ refusal: { code: "NOT_ENCRYPTED" } });
  expect(outcome.dialler?.kind).toBe("refused");
  // Every byte of every frame behind the openings, but for flags and aux, which mean nothing there.
  for (const from of ["dialler", "acceptor"] as const) {
    const frames = framesOf(whole.sent[from]);
    const length = whole.sent[from].length;
    const begin = length - frames.reduce((sum, frame) => sum + frame.length, 0);
    const idle = new Set<number>();
    for (let at = begin, i = 0; at < length; at += frames[i++]!.length) {
      for (const offset of [5, 6, 7]) idle.add(at + offset);
    }
    for (let at = begin; at < length; at += breadth(5, 1)) {
      if (idle.has(at)) continue;
      let passed = 0;
      const changed = talk(side("dialler"), side("acceptor"), (one, bytes) => {
        if (one !== from) return [bytes];
        const copy = bytes.slice();
        const here = at - passed;
        if (here >= 0 && here < copy.length) copy[here]! ^= 1 << (at % 8);
        passed += bytes.length;
        return [copy];
      });
      const victim = from === "dialler" ? changed.acceptor : changed.dialler;
      expect(victim?.kind, `byte ${at} of the ${from}`).not.toBe("proven");
    }
  }
});

describe("a handshake with a previous secret", () => {
  /** Each letter stands for a secret, and the second letter for the previous one. */
  const sideWith = (role: LinkRole, [current, previous = ""]: string) =>
    side(role, {
      secret: new TextEncoder().encode(current!.repeat(16)),
      previousSecret: new TextEncoder().encode(previous.repeat(16)),
    });
  const meet = (dialler: string, acceptor: string) =>
    talk(sideWith("dialler", dialler), sideWith("acceptor", acceptor));

  test("succeeds exactly if the sides have a secret in common", () => {
    const all = ["a", "ba", "b", "ab", "cb", "dc", "aa"];
    for (const one of all) {
      for (const other of all) {
        const { dialler, acceptor } = meet(one, other);
        if ([...one].some((letter) => other.includes(letter))) {
          expect(proven(dialler).records!.seal).toEqual(proven(acceptor).records!.open);
        } else {
          const refused = { refusal: { code: "SECRET_MISMATCH" } };
          expect([dialler, acceptor]).toMatchObject([refused, refused]);
        }
      }
    }
  });

  test("encrypts with the new secret if both sides have it", () => {
    const keysOf = (both: string) => proven(meet(both, both).dialler).records;
    expect(keysOf("ba")).toEqual(keysOf("b"));
    expect(keysOf("ba")).not.toEqual(keysOf("a"));
  });
});

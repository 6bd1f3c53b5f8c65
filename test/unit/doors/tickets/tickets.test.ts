/**
 * Tests which tickets from a third-party library are accepted, with one case for each claim and
 * each known attack.
 */
import { createHmac } from "node:crypto";
import { beforeAll, describe, expect, it } from "vitest";
import {
  looksLikeTicket,
  MAX_TICKET_BYTES,
  Tickets,
} from "../../../../src/server/tickets/tickets.ts";
import { type Issuer, issuerOf, SECRET } from "./issuer.ts";

const NOW = Date.UTC(2026, 11, 23, 12);
const SECONDS = NOW / 1000;
const claims = { sub: "ann", exp: SECONDS + 60, ringlet: { read: ["room:*"] } };

const issuers = new Map<string, Issuer>();
const issuer = (name: string) => issuers.get(name)!;

beforeAll(async () => {
  for (const alg of ["HS256", "ES256", "EdDSA", "ES384"] as const) {
    issuers.set(alg, await issuerOf(alg));
  }
});

async function ticketsWith(keys: unknown): Promise<Tickets> {
  const tickets = new Tickets({ subtle: crypto.subtle, audiences: ["shop"] });
  await tickets.useKeys(typeof keys === "string" ? keys : JSON.stringify(keys));
  return tickets;
}

const allKeys = () => ({ keys: ["HS256", "ES256", "EdDSA"].map((alg) => issuer(alg).jwk) });
const encoded = (value: unknown) => Buffer.from(JSON.stringify(value)).toString("base64url");

describe("a ticket holds", () => {
  it.each(["HS256", "ES256", "EdDSA"])("that is signed with %s", async (alg) => {
    const token = await issuer(alg).sign(claims);
    expect(looksLikeTicket(token)).toBe(true);
    const ticket = await (await ticketsWith(allKeys())).read(token, NOW);
    expect(ticket).toMatchObject({ subject: "ann", expiresAt: NOW + 60_000 });
    expect(ticket.grant.read.has("room:7")).toBe(true);
    expect(ticket.grant.read.has("roof")).toBe(false);
  });

  it("that is signed with a secret which is all that the file has", async () => {
    const tickets = await ticketsWith(`${SECRET}\n`);
    expect(await tickets.read(await issuer("HS256").sign(claims), NOW)).toBeDefined();
  });

  it.each([
    ["for this cluster among others", { aud: ["crm", "shop"] }],
    ["from a clock that is a little ahead", { nbf: SECONDS + 5 }],
  ])("%s", async (_, more) => {
    const token = await issuer("ES256").sign({ ...claims, ...more });
    expect(await (await ticketsWith(allKeys())).read(token, NOW)).toBeDefined();
  });

  it("until its time is over, or its key is taken away", async () => {
    const tickets = await ticketsWith(allKeys());
    const ticket = await tickets.read(await issuer("ES256").sign(claims), NOW);
    expect(tickets.holds(ticket, NOW + 59_999)).toBe(true);
    expect(tickets.holds(ticket, NOW + 60_000)).toBe(false);
    await tickets.useKeys(JSON.stringify(issuer("EdDSA").jwk));
    expect(tickets.holds(ticket, NOW)).toBe(false);
  });
});

describe("a ticket is refused", () => {
  it.each([
    ["that has expired", { exp: SECONDS }, "TICKET_EXPIRED"],
    ["that does not hold yet", { nbf: SECONDS + 60 }, "TICKET_EARLY"],
    ["without an end", { exp: undefined }, "TICKET_BAD"],
    ["for another cluster", { aud: "crm" }, "TICKET_BAD"],
    ["that does not say what it allows", { ringlet: undefined }, "TICKET_BAD"],
    ["with a claim that is misspelt", { ringlet: { raed: ["*"] } }, "TICKET_BAD"],
    ["with keys that are no list", { ringlet: { read: "*" } }, "TICKET_BAD"],
  ])("%s", async (_, more, code) => {
    const given = JSON.parse(JSON.stringify({ ...claims, ...more }));
    const token = await issuer("ES256").sign(given);
    await expect((await ticketsWith(allKeys())).read(token, NOW)).rejects.toMatchObject({ code });
  });

  it("that another key has signed, or whose claims were changed", async () => {
    const tickets = await ticketsWith(allKeys());
    const [head, body, signature] = (await issuer("ES256").sign(claims)).split(".");
    const changed = encoded({ ...claims, ringlet: { admin: true } });
    const foreign = await (await issuerOf("ES256")).sign(claims);
    for (const token of [foreign, `${head}.${changed}.${signature}`, `${head}.${body}.`]) {
      await expect(tickets.read(token, NOW)).rejects.toMatchObject({ code: "TICKET_BAD" });
    }
  });

  it("that says it needs no signature", async () => {
    const tickets = await ticketsWith(allKeys());
    for (const alg of ["none", "None", "", undefined]) {
      const token = `${encoded({ alg })}.${encoded(claims)}.`;
      await expect(tickets.read(token, NOW)).rejects.toMatchObject({ code: "TICKET_BAD" });
    }
  });

  it("that takes a public key for a secret", async () => {
    const { jwk } = issuer("ES256");
    const tickets = await ticketsWith(jwk);
    const text = `${encoded({ alg: "HS256", kid: jwk.kid })}.${encoded(claims)}`;
    const secrets = [JSON.stringify(jwk), jwk.x!, Buffer.from(jwk.x!, "base64url")];
    for (const secret of secrets) {
      const token = `${text}.${createHmac("sha256", secret).update(text).digest("base64url")}`;
      await expect(tickets.read(token, NOW)).rejects.toMatchObject({ code: "TICKET_BAD" });
    }
  });

  it("that names another of the keys than the one that has signed it", async () => {
    const token = await issuer("ES256").sign(claims, { kid: "EdDSA" });
    await expect((await ticketsWith(allKeys())).read(token, NOW)).rejects.toThrow(/none of/);
  });

  it.each([
    ["too long", `${"a".repeat(MAX_TICKET_BYTES)}.b.c`],
    ["of two parts", "eyJh.eyJh"],
    ["of four parts", "eyJh.eyJh.a.b"],
    ["no JSON", "eyJh.eyJh.abcd"],
    ["no base64url", "eyJ=.eyJh.ab+/"],
    ["a list", `${encoded([])}.${encoded(claims)}.abcd`],
    ["null", `${encoded(null)}.${encoded(claims)}.abcd`],
  ])("that is %s", async (_, token) => {
    const reading = (await ticketsWith(allKeys())).read(token, NOW);
    await expect(reading).rejects.toMatchObject({ code: "TICKET_BAD" });
  });
});

describe("a key set of an identity provider", () => {
  /**
   * Real key sets also contain keys for other applications, keys of newer types, and invalid keys.
   */
  const others = [
    { kty: "RSA", kid: "rsa", use: "sig", alg: "RS256", n: "AQAB", e: "AQAB" },
    { kty: "OKP", crv: "Ed448", x: "AQAB" },
    { kty: "AKP", alg: "ML-DSA-44", pub: "AQAB" },
    { kty: "EC", crv: "P-256", x: "AQAB", y: "AQAB" },
    { kty: "oct", k: "AQAB" },
    { kid: "nothing" },
    null,
    "key",
  ];

  it("works with the keys that can be used, and tells of the others", async () => {
    const tickets = new Tickets({ subtle: crypto.subtle, audiences: [] });
    const keys = [...others.slice(0, 4), issuer("ES256").jwk, ...others.slice(4)];
    const passedOver = await tickets.useKeys(JSON.stringify({ keys }));
    expect(passedOver).toHaveLength(others.length);
    expect(passedOver[0]).toMatch(/^rsa: .*RSA/);
    expect(await tickets.read(await issuer("ES256").sign(claims), NOW)).toBeDefined();
  });

  it("may be a list by itself, and is no secret then", async () => {
    const tickets = await ticketsWith([issuer("ES256").jwk]);
    expect(await tickets.read(await issuer("ES256").sign(claims), NOW)).toBeDefined();
  });

  it("is refused with the reasons when none of it can be used", async () => {
    await expect(ticketsWith({ keys: others })).rejects.toMatchObject({
      code: "TICKET_KEYS_BAD",
      message: expect.stringMatching(/no usable key: .*rsa: .*RSA/),
    });
  });

  it.each([
    ["EdDSA", "Ed25519"],
    ["Ed25519", "EdDSA"],
    ["Ed25519", "Ed25519"],
  ])("may call the algorithm of a key %s, and its tickets %s", async (alg, inTicket) => {
    const tickets = await ticketsWith({ keys: [{ ...issuer("EdDSA").jwk, alg }] });
    const token = await issuer("EdDSA").sign(claims, { alg: inTicket });
    expect(await tickets.read(token, NOW)).toMatchObject({ subject: "ann" });
  });
});

describe("keys are refused", () => {
  const pem = "-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEA\n-----END PUBLIC KEY-----\n";

  it.each([
    ["that are a secret which is short", () => "short", /at least 32 bytes/],
    ["that are in PEM form", () => pem, /neither a JSON Web Key Set nor a secret/],
    ["that are none", () => ({ keys: [] }), /1 to 64 keys/],
    [
      "that everybody may know",
      () => `MCowBQYDK2VwAyEA${Buffer.alloc(32, 7).toString("base64")}`,
      /public key/,
    ],
    ["of a curve that is not known", () => issuer("ES384").jwk, /EC P-384 is not supported/],
    ["for RSA", () => ({ kty: "RSA", n: "AQAB", e: "AQAB" }), /RSA is not supported/],
    [
      "for another algorithm than its type",
      () => ({ ...issuer("ES256").jwk, alg: "HS256" }),
      /ES256/,
    ],
    ["that are no point of the curve", () => ({ ...issuer("ES256").jwk, x: "AQAB" }), /is invalid/],
    ["that are half a file", () => '{"keys":[', /not JSON/],
  ])("%s", async (_, keys, reason) => {
    await expect(ticketsWith(keys())).rejects.toMatchObject({
      code: "TICKET_KEYS_BAD",
      message: expect.stringMatching(reason),
    });
  });
});

/**
 * Tests which tickets from a third-party library are accepted, with one case for each claim and
 * each known attack.
 */
import { createHmac } from "node:crypto";
import { beforeAll, describe, expect, it } from "vitest";
import { looksLikeTicket } from "../../../../src/server/tickets/ticket-shape.ts";
import { MAX_TICKET_BYTES, Tickets } from "../../../../src/server/tickets/tickets.ts";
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
  const tickets = new Tickets({ audiences: ["shop"] });
  await tickets.useKeys(typeof keys === "string" ? keys : JSON.stringify(keys));
  return tickets;
}

const allKeys = () => ({ keys: ["HS256", "ES256", "EdDSA"].map((alg) => issuer(alg).jwk) });
const encoded = (value: unknown) => Buffer.from(JSON.stringify(value)).toString("base64url");

describe("a ticket is valid", () => {
  it.each(["HS256", "ES256", "EdDSA"])("if it is signed with %s", async (alg) => {
    const token = await issuer(alg).sign(claims);
    expect(looksLikeTicket(token)).toBe(true);
    const ticket = await (await ticketsWith(allKeys())).read(token, NOW);
    expect(ticket).toMatchObject({ subject: "ann", expiresAt: NOW + 60_000 });
    expect(ticket.grant.read.has("room:7")).toBe(true);
    expect(ticket.grant.read.has("roof")).toBe(false);
  });

  it("if it is signed with the plain secret in the key file", async () => {
    const tickets = await ticketsWith(`${SECRET}\n`);
    expect(await tickets.read(await issuer("HS256").sign(claims), NOW)).toBeDefined();
  });

  it.each([
    ["if this cluster is one of several audiences", { aud: ["crm", "shop"] }],
    ["if the issuer's clock is slightly ahead", { nbf: SECONDS + 5 }],
  ])("%s", async (_, more) => {
    const token = await issuer("ES256").sign({ ...claims, ...more });
    expect(await (await ticketsWith(allKeys())).read(token, NOW)).toBeDefined();
  });

  it("if it has no kid, and a later key of its algorithm has signed it", async () => {
    const tickets = await ticketsWith([(await issuerOf("ES256")).jwk, issuer("ES256").jwk]);
    expect(await tickets.read(await issuer("ES256").sign(claims), NOW)).toBeDefined();
  });

  it("until it expires or its key is removed", async () => {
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
    ["if it has expired", { exp: SECONDS }, "TICKET_EXPIRED"],
    ["if it is not valid yet", { nbf: SECONDS + 60 }, "TICKET_EARLY"],
    ["without an expiry", { exp: undefined }, "TICKET_BAD"],
    ["for another cluster", { aud: "crm" }, "TICKET_BAD"],
    ["without a ringlet claim", { ringlet: undefined }, "TICKET_BAD"],
    ["with a claim that is misspelt", { ringlet: { raed: ["*"] } }, "TICKET_BAD"],
    ["with key patterns that are not a list", { ringlet: { read: "*" } }, "TICKET_BAD"],
  ])("%s", async (_, more, code) => {
    const given = JSON.parse(JSON.stringify({ ...claims, ...more }));
    const token = await issuer("ES256").sign(given);
    await expect((await ticketsWith(allKeys())).read(token, NOW)).rejects.toMatchObject({ code });
  });

  it("if it is signed with another key, or its claims were changed", async () => {
    const tickets = await ticketsWith(allKeys());
    const [head, body, signature] = (await issuer("ES256").sign(claims)).split(".");
    const changed = encoded({ ...claims, ringlet: { admin: true } });
    const foreign = await (await issuerOf("ES256")).sign(claims);
    for (const token of [foreign, `${head}.${changed}.${signature}`, `${head}.${body}.`]) {
      await expect(tickets.read(token, NOW)).rejects.toMatchObject({ code: "TICKET_BAD" });
    }
  });

  it("if its algorithm is none or missing", async () => {
    const tickets = await ticketsWith(allKeys());
    for (const alg of ["none", "None", "", undefined]) {
      const token = `${encoded({ alg })}.${encoded(claims)}.`;
      await expect(tickets.read(token, NOW)).rejects.toMatchObject({ code: "TICKET_BAD" });
    }
  });

  it("if it uses a public key as an HMAC secret", async () => {
    const { jwk } = issuer("ES256");
    const tickets = await ticketsWith(jwk);
    const text = `${encoded({ alg: "HS256", kid: jwk.kid })}.${encoded(claims)}`;
    const secrets = [JSON.stringify(jwk), jwk.x!, Buffer.from(jwk.x!, "base64url")];
    for (const secret of secrets) {
      const token = `${text}.${createHmac("sha256", secret).update(text).digest("base64url")}`;
      await expect(tickets.read(token, NOW)).rejects.toMatchObject({ code: "TICKET_BAD" });
    }
  });

  it("if its signature has padding or whitespace", async () => {
    const tickets = await ticketsWith(allKeys());
    const token = await issuer("HS256").sign(claims);
    for (const changed of [`${token}=`, `${token}\n`, `${token}AA`]) {
      await expect(tickets.read(changed, NOW)).rejects.toThrow("not a JSON Web Token");
    }
  });

  it("if it requires an extension, even one that jose knows", async () => {
    const text = `${encoded({ alg: "HS256", b64: true, crit: ["b64"] })}.${encoded(claims)}`;
    const token = `${text}.${createHmac("sha256", SECRET).update(text).digest("base64url")}`;
    await expect((await ticketsWith(SECRET)).read(token, NOW)).rejects.toThrow("extensions");
  });

  it("if its kid names a different key than the signing key", async () => {
    const token = await issuer("ES256").sign(claims, { kid: "EdDSA" });
    await expect((await ticketsWith(allKeys())).read(token, NOW)).rejects.toThrow(/none of/);
  });

  it.each([
    ["too long", `${"a".repeat(MAX_TICKET_BYTES)}.b.c`],
    ["of two parts", "eyJh.eyJh"],
    ["of four parts", "eyJh.eyJh.a.b"],
    ["not JSON", "eyJh.eyJh.abcd"],
    ["not base64url", "eyJ=.eyJh.ab+/"],
    ["a list", `${encoded([])}.${encoded(claims)}.abcd`],
    ["null", `${encoded(null)}.${encoded(claims)}.abcd`],
  ])("if it is %s", async (_, token) => {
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

  it("is loaded with its usable keys, and the other keys are reported", async () => {
    const tickets = new Tickets({ audiences: [] });
    const keys = [...others.slice(0, 4), issuer("ES256").jwk, ...others.slice(4)];
    const passedOver = await tickets.useKeys(JSON.stringify({ keys }));
    expect(passedOver).toHaveLength(others.length);
    expect(passedOver[0]).toMatch(/^rsa: .*RSA/);
    expect(await tickets.read(await issuer("ES256").sign(claims), NOW)).toBeDefined();
  });

  it("may be a bare JSON array, which is not mistaken for a secret", async () => {
    const tickets = await ticketsWith([issuer("ES256").jwk]);
    expect(await tickets.read(await issuer("ES256").sign(claims), NOW)).toBeDefined();
  });

  it("is refused with the reasons if it has no usable key", async () => {
    await expect(ticketsWith({ keys: others })).rejects.toMatchObject({
      code: "TICKET_KEYS_BAD",
      message: expect.stringMatching(/no usable key: .*rsa: .*RSA/),
    });
  });

  it.each([
    ["EdDSA", "Ed25519"],
    ["Ed25519", "EdDSA"],
    ["Ed25519", "Ed25519"],
  ])("may name a key's algorithm %s while its tickets use %s", async (alg, inTicket) => {
    const tickets = await ticketsWith({ keys: [{ ...issuer("EdDSA").jwk, alg }] });
    const token = await issuer("EdDSA").sign(claims, { alg: inTicket });
    expect(await tickets.read(token, NOW)).toMatchObject({ subject: "ann" });
  });
});

it("accepts a secret of exactly 32 bytes, and a set of exactly 64 keys", async () => {
  const setOf = (length: number) =>
    Array.from({ length }, (_, i) => ({ ...issuer("ES256").jwk, kid: `${i}` }));
  await ticketsWith("s".repeat(32));
  await ticketsWith(setOf(64));
  await expect(ticketsWith("s".repeat(31))).rejects.toThrow("at least 32 bytes");
  await expect(ticketsWith(setOf(65))).rejects.toThrow("the limit is 64");
});

describe("keys are refused", () => {
  const pem = "-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEA\n-----END PUBLIC KEY-----\n";

  it.each([
    ["if the secret is too short", () => "short", /at least 32 bytes/],
    ["if they are in PEM format", () => pem, /neither a JSON Web Key Set nor a secret/],
    ["if the key set is empty", () => ({ keys: [] }), /1 to 64 keys/],
    [
      "if a public key is given as a secret",
      () => `MCowBQYDK2VwAyEA${Buffer.alloc(32, 7).toString("base64")}`,
      /public key/,
    ],
    ["for an unsupported curve", () => issuer("ES384").jwk, /EC P-384 is not supported/],
    ["for RSA", () => ({ kty: "RSA", n: "AQAB", e: "AQAB" }), /RSA is not supported/],
    [
      "if the algorithm does not match the key type",
      () => ({ ...issuer("ES256").jwk, alg: "HS256" }),
      /ES256/,
    ],
    [
      "if the point is not on the curve",
      () => ({ ...issuer("ES256").jwk, x: "AQAB" }),
      /is invalid/,
    ],
    ["if a secret is not in base64url", () => ({ kty: "oct", k: 5 }), /must be a base64url string/],
    ["if the file is truncated", () => '{"keys":[', /not JSON/],
  ])("%s", async (_, keys, reason) => {
    await expect(ticketsWith(keys())).rejects.toMatchObject({
      code: "TICKET_KEYS_BAD",
      message: expect.stringMatching(reason),
    });
  });
});

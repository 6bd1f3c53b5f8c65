/**
 * Encodes and decodes the hello, the JSON message in which each side of a link identifies itself:
 *
 *   who            "dialler" or "acceptor"
 *   nonce          64 hex digits
 *   secured        true if the sender has a cluster secret
 *   twoProofs      optional: true if the acceptor takes a PROOF frame with two proofs
 *   boot           [wall clock time at startup in ms, 16 hex digits]
 *   attempt        the sequence number of the dial, or 0 for the acceptor
 *   facts          HelloFacts
 *   capabilities   optional: an advertisement of further built-in capabilities, in hex digits
 *   peerIps        optional: the IP addresses of connected members, by their "name:port"
 */
import { toHex } from "../base/hex.ts";
import { parseObject } from "./host-frame.ts";
import type { HelloFacts } from "./link.ts";

export type LinkRole = "dialler" | "acceptor";

/** Identifies one run of a process. The run with the later start time is the newer run. */
export interface Boot {
  readonly startedAt: number;
  readonly id: string;
}

export interface Hello {
  readonly who: LinkRole;
  readonly nonce: Uint8Array;
  readonly secured: boolean;
  readonly twoProofs?: true | undefined;
  readonly boot: Boot;
  readonly attempt: number;
  readonly facts: HelloFacts;
  /** The encoded built-in capabilities that are not in the opening. */
  readonly capabilities?: Uint8Array | undefined;
  /** See peer-ips.ts. The values have not been checked. */
  readonly peerIps?: Readonly<Record<string, unknown>> | undefined;
}

/** Length of the nonce in a hello. */
export const HELLO_NONCE_BYTES = 32;
/** Length of the random ID of a Boot. */
export const BOOT_ID_BYTES = 8;

export function encodeHello(hello: Hello): Uint8Array {
  const { nonce, boot, capabilities } = hello;
  const wire = {
    ...hello,
    nonce: toHex(nonce),
    boot: [boot.startedAt, boot.id],
    capabilities: capabilities && toHex(capabilities),
  };
  return new TextEncoder().encode(JSON.stringify(wire));
}

/** Decodes a hello, ignoring unknown properties. Returns undefined if the body is invalid. */
export function decodeHello(body: Uint8Array): Hello | undefined {
  const wire = parseObject(body);
  if (wire === undefined) return undefined;
  const { who, secured, attempt } = wire;
  const nonce = fromHex(wire.nonce, HELLO_NONCE_BYTES);
  const boot = bootOf(wire.boot);
  const facts = factsOf(wire.facts);
  if (who !== "dialler" && who !== "acceptor") return undefined;
  if (nonce === undefined || boot === undefined || facts === undefined) return undefined;
  if (typeof secured !== "boolean" || !isCount(attempt)) return undefined;
  const twoProofs = wire.twoProofs === true && ({ twoProofs: true } as const);
  const peerIps = typeof wire.peerIps === "object" && { peerIps: { ...wire.peerIps } };
  const hello: Hello = { who, nonce, secured, ...twoProofs, boot, attempt, facts, ...peerIps };
  if (wire.capabilities === undefined) return hello;
  const capabilities = fromHex(wire.capabilities);
  return capabilities && { ...hello, capabilities };
}

export function isSameBoot(one: Boot, other: Boot): boolean {
  return one.startedAt === other.startedAt && one.id === other.id;
}

export function isNewerBoot(one: Boot, other: Boot): boolean {
  if (one.startedAt !== other.startedAt) return one.startedAt > other.startedAt;
  return one.id > other.id;
}

/** Decodes hex digits. Returns undefined if they are invalid, or not `expected` bytes. */
function fromHex(text: unknown, expected?: number): Uint8Array | undefined {
  if (typeof text !== "string" || !/^[0-9a-f]*$/.test(text)) return undefined;
  const length = expected ?? text.length >> 1;
  if (text.length !== 2 * length) return undefined;
  return Uint8Array.from({ length }, (_, i) => Number.parseInt(text.slice(2 * i, 2 * i + 2), 16));
}

function bootOf(value: unknown): Boot | undefined {
  if (!Array.isArray(value)) return undefined;
  const [startedAt, id] = value as unknown[];
  if (!isCount(startedAt) || fromHex(id, BOOT_ID_BYTES) === undefined) return undefined;
  return { startedAt, id: id as string };
}

function factsOf(value: unknown): HelloFacts | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { cluster, datacenter, rack, tokens, epoch, now, state } = value as Record<string, unknown>;
  if (!isText(cluster) || !isText(datacenter) || !isText(rack) || !isText(epoch)) return undefined;
  if (!Array.isArray(tokens) || !tokens.every(isText)) return undefined;
  if (typeof now !== "number" || !Number.isFinite(now)) return undefined;
  if (typeof state !== "object" || state === null || Array.isArray(state)) return undefined;
  return { cluster, datacenter, rack, tokens, epoch, now, state: state as HelloFacts["state"] };
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}

function isCount(value: unknown): value is number {
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0;
}

/**
 * Parses seeds, which name members in Dynomite's format: `host:port:rack:datacenter:tokens`. An
 * IPv6 address is written in brackets, and tokens are separated by commas. An optional name after a
 * space is ignored.
 */

import { RingletError } from "../../base/errors.ts";
import { shownText } from "../../base/shown-text.ts";
import type { PeerAddress } from "../../transport/transport.ts";

/** A member as described by its seed. */
export interface Seed {
  readonly address: PeerAddress;
  readonly rack: string;
  readonly datacenter: string;
  /** The tokens as they were written. */
  readonly tokens: readonly string[];
}

const FORM = /^(?:\[([0-9a-f:.]+(?:%\w+)?)\]|([\w.-]+)):(\d{1,5}):([^:]*):([^:]*):([^:]*)$/i;

/**
 * Parses a seed. Throws RingletError BAD_SEED. The names and tokens are validated when the topology
 * is built.
 */
export function parseSeed(text: string): Seed {
  const [head = "", ...name] = text.trim().split(/\s+/);
  const match = FORM.exec(head);
  const port = Number(match?.[3]);
  if (match === null || name.length > 1 || port < 1 || port > 65_535) {
    throw new RingletError(
      "BAD_SEED",
      `${shown(text)} names no member: write host:port:rack:datacenter:tokens, as in 10.0.0.2:8101:rack1:dc1:2147483648 (an IPv6 address in brackets)`,
    );
  }
  return {
    address: { host: (match[1] ?? match[2])!, port },
    rack: match[4]!,
    datacenter: match[5]!,
    tokens: splitTokens(match[6]!),
  };
}

/** Splits a comma-separated list of tokens. */
export function splitTokens(text: string): string[] {
  return text.split(",").map((token) => token.trim());
}

/**
 * Splits a comma-separated list of seeds. A part without a colon is a further token of the previous
 * seed.
 */
export function splitSeeds(text: string): string[] {
  const seeds: string[] = [];
  for (const part of text.split(",").map((piece) => piece.trim())) {
    if (part === "") continue;
    if (part.includes(":") || seeds.length === 0) seeds.push(part);
    else seeds.push(`${seeds.pop()},${part}`);
  }
  return seeds;
}

/** Formats a user's text for a message. */
export const shown = shownText;

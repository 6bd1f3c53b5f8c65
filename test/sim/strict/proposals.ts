/**
 * Converts simulated requests to the proposals that a member accepts, and converts replies to
 * strings.
 */
import { encodeRequest } from "../../../src/engine/kernel-driver.ts";
import type { Proposal } from "../../../src/strict/log/entry.ts";
import { decodeReplies, encodeTransaction } from "../../../src/strict/log/transaction.ts";
import type { Request } from "./requests.ts";

const ENCODER = new TextEncoder();
const DECODER = new TextDecoder();
const MINUS = 45;

export function proposalOf({
  words,
  isTwice = false,
}: Pick<Request, "words" | "isTwice">): Proposal {
  const request = encodeRequest(words.map((word) => ENCODER.encode(word)));
  const command = { database: 0, request };
  return {
    database: 0,
    protocol: 2,
    noTouch: false,
    isTransaction: isTwice,
    isRead: words[0]!.endsWith("GET"),
    bytes: isTwice ? encodeTransaction({ commands: [command, command] }) : request,
  };
}

/** Decodes a reply as a string. The replies of a transaction are concatenated. */
export function answerOf({ isTwice }: Pick<Request, "isTwice">, reply: Uint8Array): string {
  const replies = isTwice === true && reply[0] !== MINUS ? decodeReplies(reply)! : [reply];
  return replies.map((one) => DECODER.decode(one)).join("");
}

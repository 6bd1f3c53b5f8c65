// The error texts, without a code word, for requests and replies that do not fit into a message
// between members.
import { type Advice, flagName } from "./advice.ts";

const remedy = (advice: Advice | undefined): string =>
  `or raise ${flagName(advice, "--max-frame")} on all members`;

export const tooLongForLink = (bytes: number, limitBytes: number, advice?: Advice): string =>
  `the request has ${bytes} bytes, but at most ${limitBytes} can be sent to another member (${flagName(advice, "--max-frame")}); nothing was run. Split it into smaller commands or transactions, ${remedy(advice)}`;

export const writesTooLongForLink = (
  bytes: number,
  limitBytes: number,
  outcome: string,
  advice?: Advice,
): string =>
  `the writes have ${bytes} bytes, but at most ${limitBytes} can be sent to another member at once (${flagName(advice, "--max-link-queue")} plus twice ${flagName(advice, "--max-frame")}); ${outcome}. Write less at a time, or raise ${flagName(advice, "--max-link-queue")} on all members`;

export const replyTooLongForLink = (limitBytes: number, advice?: Advice): string =>
  `the command was run, but its reply was dropped, because at most ${limitBytes} bytes can be sent to another member (${flagName(advice, "--max-frame")}). Ask for less at a time, ${remedy(advice)}`;

// The error texts, without a code word, for requests and replies that do not fit into a message
// between members.

const REMEDY = "or raise --max-frame on all members";

export const tooLongForLink = (bytes: number, limitBytes: number): string =>
  `the request has ${bytes} bytes, but at most ${limitBytes} can be sent to another member (--max-frame); nothing was run. Split it into smaller commands or transactions, ${REMEDY}`;

export const writesTooLongForLink = (bytes: number, limitBytes: number, outcome: string): string =>
  `the writes have ${bytes} bytes, but at most ${limitBytes} can be sent to another member at once (--max-link-queue plus twice --max-frame); ${outcome}. Write less at a time, or raise --max-link-queue on all members`;

export const replyTooLongForLink = (limitBytes: number): string =>
  `the command was run, but its reply was dropped, because at most ${limitBytes} bytes can be sent to another member (--max-frame). Ask for less at a time, ${REMEDY}`;

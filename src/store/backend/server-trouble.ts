/**
 * What a Redis or Valkey server says of itself in the place of an answer: it loads, its disk is
 * full, it follows another one. Nothing was run then, and whoever else holds the same data can
 * answer.
 */
import { latin1 } from "../../base/latin1.ts";
import { BackendError } from "./failure.ts";

/**
 * The first words of errors that tell of the server, whatever it was asked. Those like BUSYKEY and
 * BUSYGROUP tell of the command.
 */
export const TROUBLES: readonly string[] = [
  "LOADING",
  "BUSY",
  "MASTERDOWN",
  "CLUSTERDOWN",
  "NOAUTH",
  "NOPERM",
  "MISCONF",
  "OOM",
  "READONLY",
  "NOREPLICAS",
];

const MINUS = 0x2d;
/** Of an error, the bytes that are told on. */
const MAX_TEXT_BYTES = 512;
/** What EXEC says in front of the reason for which it was refused. */
const DISCARDED = /^EXECABORT Transaction discarded because of: /;
/** How some versions say within scripts that the user of the node may not do something. */
const FORBIDDEN = /^(?:ERR )?The user executing the script can't /;

/**
 * What the server says of itself in a reply in RESP, its code word first; undefined: the reply is
 * that of the command.
 */
export function troubleIn(reply: Uint8Array): string | undefined {
  if (reply[0] !== MINUS) return undefined;
  const [line = ""] = latin1(reply, 1, Math.min(reply.length - 1, MAX_TEXT_BYTES)).split("\r\n");
  return troubleOf(line);
}

/** The same of the text of an error. */
export function troubleOf(error: string): string | undefined {
  const text = error
    .replace(DISCARDED, "")
    .replace(FORBIDDEN, "NOPERM the user of the script can't ");
  return TROUBLES.includes(codeWordOf(text)) ? text : undefined;
}

/** The first word of an error. */
export const codeWordOf = (text: string): string => text.split(" ", 1)[0]!;

/**
 * The server has run nothing because of how it is; the message is what it says, its code word
 * first.
 */
export class ServerRefusal extends BackendError {
  constructor(says: string) {
    super("SERVER_TROUBLE", says);
  }
}

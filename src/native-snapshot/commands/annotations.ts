// Carries marks (../marks.ts) in a command stream, as annotation lines that other readers skip.
// A line is "#RINGLET", a space and base64. "#RINGLET+" means that the next line continues the mark.

import { RingletError } from "../../base/errors.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { decodeMark, encodeMark, type Mark } from "../marks.ts";

const LAST_LINE = "#RINGLET";
const CONTINUED_LINE = "#RINGLET+";
/** Redis reads annotations of up to 1,024 bytes. */
const LINE_DIGITS = 1000;

export function annotationOf(mark: Mark): Uint8Array {
  const digits = btoa(latin1(encodeMark(mark)));
  let text = "";
  for (let at = 0; at < digits.length; at += LINE_DIGITS) {
    const name = at + LINE_DIGITS < digits.length ? CONTINUED_LINE : LAST_LINE;
    text += `${name} ${digits.slice(at, at + LINE_DIGITS)}\r\n`;
  }
  return new TextEncoder().encode(text);
}

export class Annotations {
  readonly #pieces: Uint8Array[] = [];

  /** Returns the mark that the words of a line complete, if any. Throws RingletError BAD_FRAME. */
  read([first, digits]: readonly Uint8Array[]): Mark | undefined {
    const name = latin1(first!, 0, Math.min(first!.length, CONTINUED_LINE.length + 1));
    if (digits === undefined || (name !== LAST_LINE && name !== CONTINUED_LINE)) return undefined;
    try {
      this.#pieces.push(fromLatin1(atob(latin1(digits))));
    } catch (cause) {
      throw new RingletError("BAD_FRAME", "an annotation is not base64", { cause });
    }
    return name === LAST_LINE ? decodeMark(concat(this.#pieces.splice(0))) : undefined;
  }
}

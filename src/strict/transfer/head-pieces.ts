/** Divides the header of a state for a link, because its scripts can exceed the size of a message. */
import { LOG_VERSION } from "../../base/log-version.ts";
import type { StatePart } from "./moving-state.ts";

const PIECE_BYTES = 256 * 1024;

export function* inPieces(parts: readonly StatePart[], logVersion: number): Generator<StatePart> {
  for (const { kind, bytes } of parts) {
    if (kind !== "head" || logVersion < LOG_VERSION.headerInPieces) yield { kind, bytes };
    else {
      for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
        yield { kind, bytes: bytes.subarray(at, at + PIECE_BYTES) };
      }
    }
  }
}

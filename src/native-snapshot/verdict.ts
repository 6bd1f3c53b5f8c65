/**
 * The verdict is a line that a receiver sends before it closes the connection, in the
 * direction that the channel's format leaves unused. Other implementations neither send nor read
 * it.
 *
 *   OK <records> <applied> <refused> <elsewhere> LF
 *   ERR <code> <message> LF
 *
 * A second line may follow OK. Senders that do not know it have stopped reading by then.
 *
 *   COUNTS <name>=<number> … LF
 */
import { RingletError } from "../base/errors.ts";
import { EntropyError } from "./entropy-error.ts";
import type { TakenStream } from "./snapshot.ts";

/** Maximum length of a verdict, in bytes. A longer line is not treated as a verdict. */
export const MAX_VERDICT_BYTES = 4096;

export function encodeVerdict(verdict: TakenStream | RingletError): Uint8Array {
  const line =
    verdict instanceof RingletError
      ? `ERR ${verdict.code} ${verdict.message.replace(/[\r\n]+/g, " ")}`
      : `OK ${verdict.records} ${verdict.applied} ${verdict.refused} ${verdict.elsewhere}`;
  const counts = Object.entries((verdict instanceof RingletError ? {} : verdict.counts) ?? {});
  const words = counts.map(([name, count]) => ` ${name}=${count}`).join("");
  const second = counts.length === 0 ? "" : `COUNTS${words}\n`;
  return new TextEncoder().encode(`${line.slice(0, MAX_VERDICT_BYTES / 4)}\n${second}`);
}

/** Adds the second line to a verdict. Any other line adds nothing. */
export function withCounts(taken: TakenStream, line: string): TakenStream {
  if (!line.startsWith("COUNTS ")) return taken;
  const words = [...line.matchAll(/ (\w+)=(\d{1,15})\b/g)];
  return { ...taken, counts: Object.fromEntries(words.map(([, name, n]) => [name, Number(n)])) };
}

/**
 * Parses a verdict, or returns undefined if the line is not one. Throws EntropyError
 * ENTROPY_REFUSED with the receiver's error.
 */
export function decodeVerdict(line: string): TakenStream | undefined {
  const good = /^OK (\d{1,15}) (\d{1,15}) (\d{1,15}) (\d{1,15})$/.exec(line);
  if (good !== null) {
    const [records, applied, refused, elsewhere] = good.slice(1).map(Number);
    return { records: records!, applied: applied!, refused: refused!, elsewhere: elsewhere! };
  }
  const bad = /^ERR ([A-Z0-9_]+) (.*)$/.exec(line);
  if (bad === null) return undefined;
  throw new EntropyError("ENTROPY_REFUSED", `the receiver says ${bad[1]}: ${bad[2]}`);
}

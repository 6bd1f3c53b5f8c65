// What the stores and the sealer share: the rules for objects, and the handling of long ones.

import { RingletError } from "../../../base/errors.ts";
import { unlessAborted } from "../../../base/unless-aborted.ts";
import { clearTimeout, nextTurn, type RealTimer, setTimeout } from "../real-time.ts";

/** The most that Node.js reads from a file in one call. */
export const MAX_OBJECT_BYTES = 2 ** 31 - 1;

/**
 * Returns false for a name that could leave the prefix, and for hidden files and the folder markers
 * that consoles create. Listings omit such names.
 */
export const isObjectName = (name: string): boolean => !/(^|\/)(\.|\/|$)|[\\:]/.test(name);

export function checkObjectName(name: string): void {
  if (isObjectName(name)) return;
  throw new RingletError("BAD_ARGUMENT", `${JSON.stringify(name)} is not the name of an object.`);
}

export const tooLarge = (name: string, url: string): RingletError =>
  new RingletError(
    "BUCKET_DAMAGED",
    `The object ${name} in ${url} has 2 GiB or more, so Ringlet did not write it. Give Ringlet a prefix that nothing else uses.`,
  );

/** Settles like `work`, but rejects with `late()` after `ms`, or when the signal is aborted. */
export function within<T>(
  ms: number,
  work: Promise<T>,
  late: () => Error,
  signal: AbortSignal | undefined,
): Promise<T> {
  let timer: RealTimer;
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(late()), ms);
  });
  return unlessAborted(Promise.race([work, timeout]), signal).finally(() => clearTimeout(timer));
}

export const abandoned = (url: string): RingletError =>
  new RingletError(
    "BUCKET_UNAVAILABLE",
    `A request to the bucket ${url} was cancelled before its reply arrived.`,
  );

/** Copying, hashing or encrypting this much takes a few milliseconds. */
const SLICE_BYTES = 2 * 1024 * 1024;

/** Passes all bytes to `take` in order, and yields to the event loop during long inputs. */
export async function eachSlice(
  parts: readonly Uint8Array[],
  take: (slice: Uint8Array) => void,
): Promise<void> {
  let bytesInTurn = 0;
  for (const part of parts) {
    for (let at = 0; at < part.length; at += SLICE_BYTES) {
      if (bytesInTurn >= SLICE_BYTES) {
        await nextTurn();
        bytesInTurn = 0;
      }
      const slice = part.length <= SLICE_BYTES ? part : part.subarray(at, at + SLICE_BYTES);
      take(slice);
      bytesInTurn += slice.length;
    }
  }
}

/** Like Buffer.concat(), but yields to the event loop, and returns a plain Uint8Array. */
export async function joined(parts: readonly Uint8Array[]): Promise<Uint8Array> {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  await eachSlice(parts, (slice) => {
    all.set(slice, at);
    at += slice.length;
  });
  return all;
}

/** Returns a view of a Buffer whose slice() copies, as runtime-neutral code expects. */
export const plain = (bytes: Uint8Array): Uint8Array =>
  new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);

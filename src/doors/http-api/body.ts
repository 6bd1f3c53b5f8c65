/** Reads the body of a request, with a limit on its size. */
import { concat } from "../../codec/concat.ts";

/**
 * Resolves to the body, or to undefined as soon as it is known to be longer than `maxBytes`. For
 * `charge`, see HttpClient.chargeBody.
 */
export async function readBody(
  request: Request,
  maxBytes: number,
  charge?: (bytes: number) => void | Promise<void>,
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const declared = request.headers.get("content-length");
  if (Number(declared) > maxBytes) return undefined;
  if (declared !== null || request.body === null || maxBytes === Infinity) {
    if (charge !== undefined) await charge(Number(declared));
    return new Uint8Array(await request.arrayBuffer());
  }
  const reader = request.body.getReader();
  const chunks: Uint8Array[] = [];
  try {
    for (let length = 0; length <= maxBytes;) {
      if (charge !== undefined) await charge(length);
      const { done, value } = await reader.read();
      if (done) return concat(chunks);
      chunks.push(value);
      length += value.length;
    }
    return undefined;
  } finally {
    reader.cancel().catch(() => {});
  }
}

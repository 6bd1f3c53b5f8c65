// Compares createAsyncCipher() with the codec's synchronous methods.
import { deepStrictEqual } from "node:assert";
import { afterEach, expect, it, vi } from "vitest";
import { MAX_CHUNK_BYTES } from "../../../src/codec/entropy-format.ts";
import { createAsyncCipher } from "../../../src/runtime/node/codec.ts";
import { codec } from "./codec-under-test.ts";

const filled = (length: number) => Uint8Array.from({ length }, (_, i) => i * 31);
const cipher = { key: filled(16), iv: filled(16).reverse() };
const plain = filled(4096);
const sealed = codec.sealChunk(plain, cipher);

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

async function expectSame(actual: Promise<unknown>, expected: () => unknown): Promise<void> {
  const [a, b] = await Promise.allSettled([actual, Promise.resolve().then(expected)]);
  deepStrictEqual(a, b);
}

function shared(bytes: Uint8Array): Uint8Array {
  const copy = new Uint8Array(new SharedArrayBuffer(bytes.length));
  copy.set(bytes);
  return copy;
}

it.for(["with", "without"])("has the codec's results and errors %s WebCrypto", async (mode) => {
  if (mode === "without") vi.stubGlobal("crypto", {});
  const { sealChunk, openChunk } = await createAsyncCipher(codec, cipher);
  const largest = [-1, 0, 1].map((more) => new Uint8Array(MAX_CHUNK_BYTES + more));
  for (const bytes of [...[0, 1, 1024, 4099].map(filled), shared(plain), ...largest]) {
    await expectSame(sealChunk(bytes), () => codec.sealChunk(bytes, cipher));
  }
  const chunks = [
    ...[0, 3, 4, 2052, sealed.length].map((length) => sealed.subarray(0, length)),
    ...[4096, 4097].map((length) => codec.sealChunk(filled(length))),
    Uint8Array.of(0, 0, 0, 0, ...sealed, 0),
    shared(sealed),
  ];
  for (const bytes of chunks) {
    for (const options of [{}, { offset: 4 }, { cipherBytes: 4111 }, { cipherBytes: 4112 }]) {
      await expectSame(openChunk(bytes, options), () =>
        codec.openChunk(bytes, { ...options, cipher }),
      );
    }
  }
});

it("uses WebCrypto only for large chunks", async () => {
  const spies = [vi.spyOn(crypto.subtle, "encrypt"), vi.spyOn(crypto.subtle, "decrypt")];
  const { sealChunk, openChunk } = await createAsyncCipher(codec, cipher);
  for (const [calls, bytes] of [filled(100), plain].entries()) {
    await openChunk(await sealChunk(bytes));
    for (const spy of spies) expect(spy).toHaveBeenCalledTimes(calls);
  }
});

it.for([
  ["key", "AES_BAD_KEY"],
  ["iv", "AES_BAD_IV"],
] as const)("rejects the wrong length of %s", async ([field, code]) => {
  const created = createAsyncCipher(codec, { ...cipher, [field]: filled(32) });
  await expect(created).rejects.toMatchObject({ code });
});

// Tests the decryption of dnode payloads that have many chunks.

import { readFileSync } from "node:fs";
import { expect, it, vi } from "vitest";
import { createCodec } from "../../../src/codec/codec.ts";
import { nodeAes } from "../../../src/runtime/node/cluster/aes.ts";
import { codec } from "./codec-under-test.ts";

const key = Uint8Array.from({ length: 32 }, (_, at) => 7 * at + 1);
const MBUF_BYTES = 512;
const CHUNK_BYTES = MBUF_BYTES - 64;

it("any number of full chunks is decrypted with two calls of the cipher", () => {
  const decrypt = vi.fn(nodeAes.decrypt);
  const wasm = readFileSync(new URL("../../../build/codec.wasm", import.meta.url));
  const counting = createCodec(wasm, { aes: { ...nodeAes, fromBytes: 0, decrypt } });
  for (const chunks of [2, 3, 40]) {
    for (const rest of [0, 1, 16, CHUNK_BYTES - 1]) {
      const plain = Uint8Array.from({ length: chunks * CHUNK_BYTES + rest }, (_, at) => at % 251);
      const sealed = codec.sealDnodePayload(key, plain, MBUF_BYTES);
      decrypt.mockClear();
      expect(counting.openDnodePayload(key, sealed, MBUF_BYTES)).toEqual(plain);
      expect(decrypt).toHaveBeenCalledTimes(2);
    }
  }
});

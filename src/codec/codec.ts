/**
 * The typed API of `codec.wasm`: a single flat object, assembled from one interface per topic.
 *
 * The codec holds no state between calls, so one instance can be shared by a whole thread. The
 * position in a stream is stored in its reader.
 */
import { type AesExports, type AesFace, type AesProvider, aesFace } from "./aes.ts";
import {
  type CapabilitiesExports,
  type CapabilitiesFace,
  capabilitiesFace,
} from "./capabilities.ts";
import { type Crc32Exports, type Crc32Face, crc32Face } from "./crc32.ts";
import { type DnodeExports, type DnodeFace, dnodeFace } from "./dnode.ts";
import { type DnodeCipherFace, dnodeCipherFace } from "./dnode-cipher.ts";
import { type EntropyExports, type EntropyFace, entropyFace } from "./entropy.ts";
import { type HashExports, type HashFace, hashFace } from "./hash.ts";
import { CodecInstance, instantiate, type ModuleSource } from "./instance.ts";
import { type MemcachedExports, type MemcachedFace, memcachedFace } from "./memcached.ts";
import type { ScannerExports } from "./resp-ranges.ts";
import { type RespReplyExports, type RespReplyFace, respReplyFace } from "./resp-reply.ts";
import { type RespRequestExports, type RespRequestFace, respRequestFace } from "./resp-request.ts";
import { type RespStreamFace, respStreamFace } from "./resp-stream.ts";

/** The codec returned by `loadCodec()`. The interfaces that it extends document the methods. */
export interface Codec
  extends HashFace,
    Crc32Face,
    AesFace,
    CapabilitiesFace,
    EntropyFace,
    RespRequestFace,
    RespReplyFace,
    RespStreamFace,
    MemcachedFace,
    DnodeFace,
    DnodeCipherFace {}

/** The codec without the methods that only applications use. */
export type NodeCodec = Omit<Codec, keyof RespStreamFace | "hasher" | "keySlot">;

interface CodecExports
  extends HashExports,
    Crc32Exports,
    AesExports,
    CapabilitiesExports,
    EntropyExports,
    RespRequestExports,
    RespReplyExports,
    ScannerExports,
    MemcachedExports,
    DnodeExports {}

/** Optional native implementations that the runtime can supply to the codec. */
export interface CodecOptions {
  /** Native AES, used for long inputs. By default the WebAssembly cipher handles all inputs. */
  readonly aes?: AesProvider;
}

/**
 * Creates a codec synchronously from `codec.wasm`, given as a compiled module or as bytes.
 *
 * On workerd, pass a compiled module, because workerd cannot compile WebAssembly at run time.
 * Throws WebAssembly.CompileError if the bytes are not a valid module.
 */
export function createCodec(source: ModuleSource, options: CodecOptions = {}): Codec {
  const exports = instantiate<CodecExports>(source);
  const instance = new CodecInstance<CodecExports>(exports);
  const aes = aesFace(instance, options.aes);
  const requests = respRequestFace(instance);
  return {
    ...hashFace(instance),
    ...crc32Face(instance),
    ...aes,
    ...capabilitiesFace(instance),
    ...entropyFace(instance, aes),
    ...dnodeCipherFace(instance, aes),
    ...requests,
    ...respReplyFace(instance),
    ...respStreamFace(instance, requests),
    ...memcachedFace(instance),
    ...dnodeFace(instance),
  };
}

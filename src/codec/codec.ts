/**
 * The typed API of `codec.wasm`: a single flat object, assembled from one interface per topic.
 *
 * The codec holds no state between calls, so one instance can be shared by a whole thread.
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
import { type RespReplyExports, type RespReplyFace, respReplyFace } from "./resp-reply.ts";
import { type RespRequestExports, type RespRequestFace, respRequestFace } from "./resp-request.ts";

/** The codec returned by `loadCodec()`. The interfaces that it extends document the methods. */
export interface Codec
  extends HashFace,
    Crc32Face,
    AesFace,
    CapabilitiesFace,
    EntropyFace,
    RespRequestFace,
    RespReplyFace,
    MemcachedFace,
    DnodeFace,
    DnodeCipherFace {}

interface CodecExports
  extends HashExports,
    Crc32Exports,
    AesExports,
    CapabilitiesExports,
    EntropyExports,
    RespRequestExports,
    RespReplyExports,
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
  return {
    ...hashFace(instance),
    ...crc32Face(instance),
    ...aes,
    ...capabilitiesFace(instance),
    ...entropyFace(instance, aes),
    ...dnodeCipherFace(instance, aes),
    ...respRequestFace(instance),
    ...respReplyFace(instance),
    ...memcachedFace(instance),
    ...dnodeFace(instance),
  };
}

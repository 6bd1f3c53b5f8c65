/**
 * The subset of the codec that a ring member needs if it has no Dynomite peers. Importing only this
 * keeps bundles small.
 */
import {
  type CapabilitiesExports,
  type CapabilitiesFace,
  capabilitiesFace,
} from "./capabilities.ts";
import { type Crc32Exports, type Crc32Face, crc32Face } from "./crc32.ts";
import { type DnodeExports, type DnodeFace, dnodeFace } from "./dnode.ts";
import { type HashExports, type HashFace, hashFace } from "./hash.ts";
import { CodecInstance, instantiate, type ModuleSource } from "./instance.ts";
import { type RespReplyExports, type RespReplyFace, respReplyFace } from "./resp-reply.ts";
import { type RespRequestExports, type RespRequestFace, respRequestFace } from "./resp-request.ts";

export type RingCodec = Omit<HashFace, "hasher" | "keySlot"> &
  Crc32Face &
  CapabilitiesFace &
  RespRequestFace &
  RespReplyFace &
  DnodeFace;

type RingExports = HashExports &
  Crc32Exports &
  CapabilitiesExports &
  RespRequestExports &
  RespReplyExports &
  DnodeExports;

/** Creates the ring codec from `codec.wasm`. See createCodec(). */
export function createRingCodec(source: ModuleSource): RingCodec {
  const instance = new CodecInstance(instantiate<RingExports>(source));
  return {
    ...hashFace(instance),
    ...crc32Face(instance),
    ...capabilitiesFace(instance),
    ...respRequestFace(instance),
    ...respReplyFace(instance),
    ...dnodeFace(instance),
  };
}

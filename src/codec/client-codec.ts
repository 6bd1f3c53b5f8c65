/** The subset of the codec that a client needs. Importing only this keeps client bundles small. */
import { CodecInstance, instantiate, type ModuleSource } from "./instance.ts";
import { type RespReplyExports, type RespReplyFace, respReplyFace } from "./resp-reply.ts";
import { type RespRequestExports, type RespRequestFace, respRequestFace } from "./resp-request.ts";

export type ClientCodec = Pick<RespReplyFace, "parseReplies" | "writeReply"> &
  Pick<RespRequestFace, "writeRequest">;

/** Creates the client codec from `codec.wasm`. See createCodec(). */
export function createClientCodec(source: ModuleSource): ClientCodec {
  const instance = new CodecInstance(instantiate<RespReplyExports & RespRequestExports>(source));
  return { ...respRequestFace(instance), ...respReplyFace(instance) };
}

/** Loads the client codec on workerd. */
import { type ClientCodec, createClientCodec } from "../../codec/client-codec.ts";
import module from "../../codec.wasm";

export const loadClientCodec = (): ClientCodec => createClientCodec(module);

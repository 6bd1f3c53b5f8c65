/** Loads the client codec in browsers, and wherever no other export condition matches. */
import { type ClientCodec, createClientCodec } from "../../codec/client-codec.ts";
import { codecText } from "./codec-text.ts";
import { bytesOf } from "./module-text.ts";

export const loadClientCodec = (): ClientCodec => createClientCodec(bytesOf(codecText));

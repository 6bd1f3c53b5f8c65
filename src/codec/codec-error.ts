/** The error class that all codec functions throw. Each function documents its error codes. */
import { RingletError } from "../base/errors.ts";

export class CodecError extends RingletError {}

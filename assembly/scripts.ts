// Entry point of scripts.wasm, which implements the Redis extensions to Lua. The module shares the
// memory of a Lua instance, and its functions are placed in that instance's function table. The
// host code in src/scripts/ gives them their Lua names.

export { allocate, limitMemory, usedMemory } from "./scripts/memory";
export { limitBuffers, replyRoom, requestRoom, textAt, textLength } from "./scripts/buffers";
export { begin, compile, drop, end, forget, goOn, putFailure, putPlace, putResult, setGlobals, start } from "./scripts/run";
export { setOriginal, takeUnrepeatable } from "./scripts/control";
export { reportWork } from "./scripts/work";
export { protect } from "./scripts/sealed";
export { mayRunCommand, redisCall, redisPcall, setTarget } from "./scripts/call";
export { changeCalls, setArea, wroteItself } from "./scripts/kernel-call";
export { beginWrites, clearWrites, noteWrite, writesAt, writesLength } from "./scripts/writes";
export { loadString, missingGlobal, rawGet, rawSet, readOnly, setMetatable } from "./scripts/globals";
export { pairs } from "./scripts/next";
export {
  clockSeconds,
  errorReply,
  logLine,
  register,
  returnFalse,
  returnNothing,
  returnTrue,
  setProtocol,
  setReplication,
  sha1Hex,
  statusReply,
} from "./scripts/redis";
export { format, toNumber } from "./scripts/strings";
export { errorText, goOnCalling, goOnResuming, hook, protectedCall, resumeThread, yieldThread } from "./scripts/threads";
export { sha1 } from "./scripts/sha1";
export { random, randomSeed, seedRandom } from "./scripts/random";
export {
  bitAnd,
  bitNot,
  bitOr,
  bitRotateLeft,
  bitRotateRight,
  bitShiftArithmetic,
  bitShiftLeft,
  bitShiftRight,
  bitSwap,
  bitToBit,
  bitToHex,
  bitXor,
} from "./scripts/bits";
export { jsonEncode } from "./scripts/json-encode";
export { jsonDecode } from "./scripts/json-decode";
export {
  jsonArrayMetatable,
  jsonDepthIn,
  jsonDepthOut,
  jsonInvalidIn,
  jsonInvalidOut,
  jsonKeepBuffer,
  jsonPrecision,
  jsonSparse,
  resetJson,
} from "./scripts/json-settings";
export { msgpackPack } from "./scripts/msgpack-out";
export { msgpackUnpack, msgpackUnpackLimit, msgpackUnpackOne } from "./scripts/msgpack-in";
export { structPack, structSize, structUnpack } from "./scripts/struct";

// Entry point of codec.wasm: pure functions that parse and encode messages. They work on a single
// scratch region, which the host obtains with reserve().

export { parseRequest, requestArgc, requestLeft, requestPos, requestResume, requestWanted, respIndex } from "./codec/resp-request";
export { crc32, crc32Lowercase } from "./codec/crc32";
export { hashToken, hashTokens, hashWord } from "./codec/token";
export { capabilitiesCheck } from "./codec/capabilities";
export { aesCbcDecrypt, aesCbcDecryptBlocks, aesCbcEncrypt, aesCbcEncryptBlocks } from "./codec/aes/cbc";
export { replyIndex, replyPos, replyWanted, scanReply } from "./codec/resp-reply";
export { memcachedIndex } from "./codec/memcached-request";
export { memcachedReply, memcachedReplyGroup, memcachedReplyIndex, memcachedReplyPos, memcachedReplyWanted } from "./codec/memcached-reply";
export { dnodeStart, dnodeWanted, parseDnode, writeDnodeHeader } from "./codec/dnode";
export { entropyChunkLength, entropyNegotiation, entropySnapshotHeader } from "./codec/entropy";
export { reserve } from "./codec/scratch";

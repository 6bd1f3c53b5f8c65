// Entry point of relay.wasm, which finds the boundaries of commands and replies so that they can be
// forwarded unchanged. It is a separate module so that applications that only parse and encode
// messages do not have to load it.

export {
  commandRest,
  commandRun,
  relayName,
  relayNumber,
  relayResult,
  relayState,
  relayStateBytes,
  replyRun,
} from "./codec/resp-relay";
export { memcachedJoinedGroups, memcachedPartReply } from "./codec/memcached-joined";
export { memcachedRelayResult, memcachedReplyRun, memcachedReplyState, memcachedRun } from "./codec/memcached-relay";
export { reserve } from "./codec/scratch";

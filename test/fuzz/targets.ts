/** The list of all fuzzed parsers. */
import type { FuzzTarget } from "./target.ts";
import { capabilitiesTarget } from "./targets/capabilities.ts";
import { dnodeTarget } from "./targets/dnode.ts";
import { entropyTarget } from "./targets/entropy.ts";
import { jsonTargets } from "./targets/json.ts";
import { kernelFeedTarget } from "./targets/kernel-feed.ts";
import { memcachedReplyTarget, memcachedRequestTarget } from "./targets/memcached.ts";
import { memcachedJoinedTarget } from "./targets/memcached-joined.ts";
import {
  memcachedRelayReplyTarget,
  memcachedRelayRequestTarget,
} from "./targets/memcached-relay.ts";
import { peerFramesTarget } from "./targets/peer-frames.ts";
import { relayReplyTarget, relayRequestTarget } from "./targets/resp-relay.ts";
import { respReplyTarget } from "./targets/resp-reply.ts";
import { respRequestTarget } from "./targets/resp-request.ts";
import { searchExpressionTarget } from "./targets/search-expression.ts";
import { searchQueryTarget } from "./targets/search-query.ts";

export function fuzzTargets(): FuzzTarget[] {
  return [
    respRequestTarget(),
    kernelFeedTarget(),
    respReplyTarget(),
    relayRequestTarget(),
    relayReplyTarget(),
    memcachedRequestTarget(),
    memcachedReplyTarget(),
    memcachedRelayRequestTarget(),
    memcachedRelayReplyTarget(),
    memcachedJoinedTarget(),
    dnodeTarget("redis"),
    dnodeTarget("memcached"),
    capabilitiesTarget(),
    entropyTarget(),
    peerFramesTarget(),
    ...jsonTargets(),
    searchQueryTarget(),
    searchExpressionTarget(),
  ];
}

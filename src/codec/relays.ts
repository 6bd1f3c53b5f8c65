/**
 * The relays that proxy mode uses to forward commands and replies unchanged between clients and a
 * backend. A relay stores the names of the commands that must not be forwarded, so each node needs
 * its own instance.
 */
import { CodecInstance } from "./instance.ts";
import {
  type MemcachedRelayExports,
  type MemcachedRelayFace,
  memcachedRelayFace,
} from "./memcached-relay.ts";
import { type RespRelayExports, type RespRelayFace, respRelayFace } from "./resp-relay.ts";

export interface Relays extends RespRelayFace, MemcachedRelayFace {}

export type RelayExports = RespRelayExports & MemcachedRelayExports;

/** Creates the relays from an instance of `relay.wasm`. */
export function createRelays(exports: RelayExports): Relays {
  const instance = new CodecInstance(exports);
  return { ...respRelayFace(instance), ...memcachedRelayFace(instance) };
}

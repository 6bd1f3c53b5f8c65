/**
 * The `ringlet/adapters` entry point. It connects ioredis and @upstash/redis to embedded nodes,
 * remote nodes and Durable Objects, and imports neither client.
 */
export { type IoredisOptions, ioredisOptions } from "./ioredis.ts";
export type { AdapterOptions, AdapterTarget, EmbeddedNode, ObjectStub } from "./options.ts";
export {
  type UpstashOptions,
  type UpstashRequest,
  type UpstashRequester,
  upstashRequester,
} from "./upstash.ts";

/// <reference path="../platform-types.ts" preserve="true" />
/** `ringlet/workers`: nodes in Durable Objects. Bundlers leave out the kernel of the kind that a Worker does not use. */
export { RingletError } from "../../base/errors.ts";
export type { Logger } from "../../base/logger.ts";
export { SettingError } from "../../base/settings/settings.ts";
export { collections } from "../../node/groups.ts";
export { type MemberObjectOptions, memberObject } from "./member.ts";
export {
  CLIENT_PATH,
  type NodeObject,
  type NodeObjectClass,
  type NodeObjectOptions,
} from "./node-object.ts";
export { nodeObject } from "./standalone-object.ts";

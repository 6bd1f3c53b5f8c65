/** The links of a node that has no other nodes. */
import type { GroupLinks } from "./links.ts";

export const NO_LINKS: GroupLinks = {
  self: "alone",
  members: ["alone"],
  up: [],
  hash: (bytes) => bytes,
  send() {},
  flush() {},
  onPacket() {},
  onLink() {},
  onUnknown() {},
};

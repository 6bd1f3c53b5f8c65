/** Sets up strict databases on Node.js. This module is loaded only if a node has any. */
import { openStrict as open } from "../../strict/open.ts";
import { loadLua } from "./lua.ts";

export const openStrict = (parts: Omit<Parameters<typeof open>[0], "lua">) =>
  open({ ...parts, lua: loadLua });

export { shownKey } from "../base/shown-key.ts";

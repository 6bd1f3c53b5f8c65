// INFO modules: the Redis modules whose commands are built in.

import { MODULE_VERSION, moduleNames } from "../../modules.ts";
import type { Section } from "./section.ts";

export const modules: Section = {
  title: "Modules",
  byDefault: true,
  lines: (host) =>
    moduleNames(host).map((name) => [
      "module",
      `name=${name},ver=${MODULE_VERSION},api=1,filters=0,usedby=[],using=[],options=[]`,
    ]),
};

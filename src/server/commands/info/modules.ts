// INFO modules: always empty, because a node has no modules.

import type { Section } from "./section.ts";

export const modules: Section = { title: "Modules", byDefault: true, lines: () => [] };

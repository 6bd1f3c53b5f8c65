// Turns docs/reference/api.md into a program that compiles only if the names on the page exist.

/** The type whose members the first columns of a section's tables list, and how many columns. */
const MEMBERS_BY_HEADING: Record<string, readonly [type: string, columns: number]> = {
  "Options of createNode": [
    'import("ringlet/node").CreateNodeOptions & import("ringlet/node").As<"text">',
    1,
  ],
  "Lifecycle and cluster state": ['import("ringlet/node").Node', 1],
  "Options of set": [
    'import("ringlet/node").SetGetOptions & import("ringlet/node").SetConditions',
    1,
  ],
  "Options of openPage": ['import("ringlet/offline").OfflinePageOptions', 1],
  "Methods and properties of a page": ['import("ringlet/offline").OfflinePage', 2],
};

const allOf = (text: string, pattern: RegExp) => Array.from(text.matchAll(pattern), ([, x]) => x!);
const rowsOf = (text: string) => allOf(text, /^\|( (?:\| )?`.*)\|$/gm).map((row) => row.split("|"));
const exportsOf = (entry: string) => `keyof typeof import("${entry}")`;
const check = (name: string, names: string) => `"${name}" satisfies ${names};`;

export const entryPointsIn = (page: string) => allOf(page, /`(ringlet\/[\w/]+)`/g);

export function programOfNames(page: string): string {
  const functionsIn = (text: string) => allOf(text, /`(\w+)\(\)`/g);
  const ofEntryPoints = rowsOf(page).flatMap(([entries, contents]) =>
    entryPointsIn(entries!).flatMap((entry) =>
      functionsIn(contents!).map((name) => check(name, exportsOf(entry))),
    ),
  );
  const members = Object.entries(MEMBERS_BY_HEADING).flatMap(([heading, [type, columns]]) => {
    const section = page.split(/^#+ /m).find((text) => text.startsWith(`${heading}\n`));
    if (section === undefined) throw new Error(`the page has no section "${heading}"`);
    const cells = rowsOf(section).flatMap((row) => row.slice(0, columns));
    // The second column has names only if it begins with one.
    const listed = cells.filter((cell) => /^ `[^`]*`(, [^.]*)? $/.test(cell)).join();
    return allOf(listed, /(?<= )`(\w+)/g).map((name) => check(name, `keyof (${type})`));
  });
  const anywhere = [
    ...entryPointsIn(page).map(exportsOf),
    ...Object.values(MEMBERS_BY_HEADING).map(([type]) => `keyof (${type})`),
  ];
  const types = allOf(page, /`([A-Z][a-z]\w*)[`<]/g).filter((name) => !(name in globalThis));
  return [
    `export type { ${[...new Set(types)].join(", ")} } from "ringlet/node";`,
    `type Known = ${anywhere.join(" | ")};`,
    ...functionsIn(page).map((name) => check(name, "Known")),
    ...ofEntryPoints,
    ...members,
  ].join("\n");
}

// Extracts the links of a Markdown page, and the anchors that GitHub generates for its headings.

export interface Link {
  /** The path relative to the page, or "" for the page itself. */
  readonly path: string;
  /** The part after the #, or "" if there is none. */
  readonly anchor: string;
}

/** Returns the links from a page to files in this repository. */
export function linksOf(page: string): Link[] {
  return [...withoutCode(page).matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target]) => target!)
    .filter((target) => !/^[a-z]+:/.test(target))
    .map((target) => {
      const [path = "", anchor = ""] = target.split("#");
      return { path, anchor };
    });
}

/** Returns the anchors that a link to the page may use. */
export function anchorsOf(page: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading] of withoutCode(page).matchAll(/^#{1,6} (.+)$/gm)) {
    const text = heading!.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").toLowerCase();
    const anchor = text.replace(/[^\p{L}\p{N}\s_-]/gu, "").replaceAll(" ", "-");
    let unique = anchor;
    for (let i = 1; anchors.has(unique); i++) unique = `${anchor}-${i}`;
    anchors.add(unique);
  }
  return anchors;
}

/** Removes the code blocks from a page. */
function withoutCode(page: string): string {
  return page.replace(/^( *)```[\s\S]*?^\1```$/gm, "");
}

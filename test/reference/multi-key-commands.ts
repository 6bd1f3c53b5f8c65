/** The expected result, per kind of cluster, of commands whose keys are in different partitions. */

type Router = "ring" | "strictShards" | "objectShards";
type Outcome = "runs" | "refused";

/** The commands by the routers that run them. All other routers refuse them. */
const TABLE: readonly { readonly runIn: readonly Router[]; readonly lines: readonly string[] }[] = [
  {
    runIn: ["ring", "strictShards", "objectShards"],
    lines: ["MGET A B", "DEL A B", "UNLINK A B", "EXISTS A B", "TOUCH A B", "JSON.MGET A B $"],
  },
  { runIn: ["ring", "objectShards"], lines: ["MSET A 1 B 2"] },
  {
    runIn: ["ring"],
    lines: [
      ...["SUNION A B", "SINTER A B", "SDIFF A B", "SINTERCARD 2 A B", "PFCOUNT A B", "LCS A B"],
      ...["ZUNION 2 A B", "ZINTER 2 A B", "ZDIFF 2 A B", "ZINTERCARD 2 A B"],
      ...["XREAD STREAMS A B 0 0", "LMPOP 2 A B LEFT", "ZMPOP 2 A B MIN"],
    ],
  },
  {
    runIn: [],
    lines: [
      ...["RENAME A B", "RENAMENX A B", "COPY A B", "MSETNX A 1 B 2", "MSETEX 2 A 1 B 2 EX 9"],
      ...["LMOVE A B LEFT LEFT", "RPOPLPUSH A B", "SMOVE A B x", "BITOP NOT A B", "PFMERGE A B"],
      ...["SUNIONSTORE A B", "ZUNIONSTORE A 1 B", "ZRANGESTORE A B 0 1", "SORT A STORE B"],
      "EVAL return 2 A B",
    ],
  },
];

/**
 * Returns the commands whose outcome differs from the table. `errorOf` runs a command on keys that
 * do not exist, and returns the text of its error, if any.
 */
export async function multiKeyDifferences(
  router: Router,
  keys: Readonly<Record<"A" | "B", string>>,
  errorOf: (words: string[]) => Promise<string | undefined> | string | undefined,
): Promise<string[]> {
  const differences: string[] = [];
  for (const { runIn, lines } of TABLE) {
    const expected: Outcome = runIn.includes(router) ? "runs" : "refused";
    for (const line of lines) {
      const words = line
        .split(" ")
        .map((word) => (word === "A" || word === "B" ? keys[word] : word));
      const error = await errorOf(words);
      const actual = /CROSSSLOT|different owners|cannot span/.test(error ?? "")
        ? "refused"
        : (error ?? "runs");
      if (actual !== expected) differences.push(`${line}: ${actual}`);
    }
  }
  return differences;
}

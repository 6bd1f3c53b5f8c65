// FT.CONFIG GET and SET. The options are constants, so that all members answer a query alike.

import { ownValue } from "../../base/own-value.ts";
import type { Reply } from "../../store/reply.ts";
import { excerpt, unsupported } from "../errors.ts";
import { MAX_RESULTS } from "../limits.ts";
import type { Work } from "../source.ts";
import { DEFAULT_TIMEOUT_MS } from "../table/deadline.ts";
import { WordReader } from "../word-reader.ts";
import type { SearchContext } from "./context.ts";
import { DEFAULT_DIALECT } from "./query-options.ts";

const OPTIONS: Readonly<Record<string, number | string>> = {
  DEFAULT_DIALECT,
  MAXSEARCHRESULTS: MAX_RESULTS,
  MINPREFIX: 1,
  ON_TIMEOUT: "fail",
  TIMEOUT: DEFAULT_TIMEOUT_MS,
};

// biome-ignore lint/correctness/useYield: the command runs in a single step
export function* config(context: SearchContext): Work<void> {
  const words = new WordReader(context.words, 1);
  const action = words.choice("FT.CONFIG", ["GET", "SET"]);
  const name = words.value(action).toUpperCase();
  const value = action === "SET" ? words.value(action).toLowerCase() : undefined;
  words.end();
  if (value === undefined) writeOptions(context.reply, name);
  else if (value === ownValue(OPTIONS, name)?.toString()) context.reply.ok();
  else {
    throw unsupported(
      `changing ${excerpt(name)} with FT.CONFIG SET`,
      "the options are fixed. A query can have its own DIALECT and TIMEOUT",
    );
  }
}

function writeOptions(reply: Reply, wanted: string): void {
  const options = Object.entries(OPTIONS).filter(([name]) => wanted === "*" || wanted === name);
  if (reply.protocol === 3) reply.map(options.length);
  else reply.array(options.length);
  for (const [name, value] of options) {
    if (reply.protocol === 2) reply.array(2);
    reply.latin1(name);
    reply.latin1(String(value));
  }
}
